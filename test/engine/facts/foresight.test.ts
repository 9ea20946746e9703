import { describe, expect, it } from 'vitest';
import { Foresight } from '../../../src/engine/facts/foresight.ts';

const root = {};
const named = (key: string, more = {}) => ({ key, physicalKey: key, subjects: [], user: root, ...more });

describe('a fact in check mode', () => {
  it('is unknown after an unpredictable change, until a later change sets it', () => {
    const foresight = new Foresight();
    foresight.touch(['k3s:*'], []);
    expect(foresight.isUnknown(named('k3s:token'))).toBe(true);
    expect(foresight.isUnknown(named('file:/a'))).toBe(false);
    foresight.set(named('k3s:token'), 'known');
    expect(foresight.isUnknown(named('k3s:token'))).toBe(false);
    expect(foresight.get('k3s:token')?.value).toBe('known');
  });

  it('is unknown to another user than the one who changes it', () => {
    const foresight = new Foresight();
    foresight.set(named('file:/a'), 'written');
    expect(foresight.isUnknown(named('file:/a', { user: {} }))).toBe(true);
  });

  it('is unknown below a directory that changes through a symlink', () => {
    const foresight = new Foresight();
    foresight.touch(['file:/lib/a/*'], [named('file:/lib/a', { physicalKey: 'file:/usr/lib/a' })]);
    expect(foresight.isUnknown(named('file:/usr/lib/a/b'))).toBe(true);
    expect(foresight.isUnknown(named('file:/usr/lib/b'))).toBe(false);
  });

  it('is as before after a preview', () => {
    const foresight = new Foresight();
    foresight.set(named('file:/a'), 'first');
    const restore = foresight.checkpoint();
    foresight.set(named('file:/a'), 'second');
    foresight.touch(['k3s:*'], []);
    foresight.setUnknown(named('file:/b', { subjects: ['1:2'] }));
    restore();
    expect(foresight.get('file:/a')?.value).toBe('first');
    expect(foresight.isUnknown(named('k3s:token', { subjects: ['1:2'] }))).toBe(false);
  });
});
