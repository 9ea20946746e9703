import { describe, expect, it } from 'vitest';
import { PredictedFacts } from '../../../src/engine/facts/predicted-facts.ts';

const root = {};
const named = (key: string, more = {}) => ({ key, physicalKey: key, subjects: [], user: root, ...more });

describe('a fact in check mode', () => {
  it('is unknown after an unpredictable change, until a later change sets it', () => {
    const predictions = new PredictedFacts();
    predictions.touch(['k3s:*'], []);
    expect(predictions.isUnknown(named('k3s:token'))).toBe(true);
    expect(predictions.isUnknown(named('file:/a'))).toBe(false);
    predictions.set(named('k3s:token'), 'known');
    expect(predictions.isUnknown(named('k3s:token'))).toBe(false);
    expect(predictions.get('k3s:token')?.value).toBe('known');
  });

  it('is unknown to another user than the one who changes it', () => {
    const predictions = new PredictedFacts();
    predictions.set(named('file:/a'), 'written');
    expect(predictions.isUnknown(named('file:/a', { user: {} }))).toBe(true);
  });

  it('is unknown below a directory that changes through a symlink', () => {
    const predictions = new PredictedFacts();
    predictions.touch(['file:/lib/a/*'], [named('file:/lib/a', { physicalKey: 'file:/usr/lib/a' })]);
    expect(predictions.isUnknown(named('file:/usr/lib/a/b'))).toBe(true);
    expect(predictions.isUnknown(named('file:/usr/lib/b'))).toBe(false);
  });

  it('is as before after a preview', () => {
    const predictions = new PredictedFacts();
    predictions.set(named('file:/a'), 'first');
    const restore = predictions.checkpoint();
    predictions.set(named('file:/a'), 'second');
    predictions.touch(['k3s:*'], []);
    predictions.setUnknown(named('file:/b', { subjects: ['1:2'] }));
    restore();
    expect(predictions.get('file:/a')?.value).toBe('first');
    expect(predictions.isUnknown(named('k3s:token', { subjects: ['1:2'] }))).toBe(false);
  });
});
