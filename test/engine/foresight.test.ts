import { describe, expect, it } from 'vitest';
import { Foresight } from '../../src/engine/foresight.ts';

const [root, login] = [{}, {}];

describe('a fact in check mode', () => {
  it('is unknown after an unpredictable change, until a later change sets it', () => {
    const foresight = new Foresight();
    foresight.setUnknown('k3s:*');
    expect(foresight.isUnknown('k3s:token', [], root)).toBe(true);
    expect(foresight.isUnknown('file:/a', [], root)).toBe(false);
    foresight.set('k3s:token', 'known', root);
    expect(foresight.isUnknown('k3s:token', [], root)).toBe(false);
    expect(foresight.get('k3s:token')?.value).toBe('known');
  });

  it('is unknown to another user than the one who changes it', () => {
    const foresight = new Foresight();
    foresight.set('file:/a', 'written', root);
    expect(foresight.isUnknown('file:/a', [], login)).toBe(true);
  });

  it('is as before after a preview', () => {
    const foresight = new Foresight();
    foresight.set('file:/a', 'first', root);
    const restore = foresight.checkpoint();
    foresight.set('file:/a', 'second', root);
    foresight.setUnknown('k3s:*');
    foresight.setChanged(['1:2'], 'file:/b');
    restore();
    expect(foresight.get('file:/a')?.value).toBe('first');
    expect(foresight.isUnknown('k3s:token', ['1:2'], root)).toBe(false);
  });
});
