import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ActionClock } from '../../../src/engine/hosts/action-clock.ts';
import { FactStore } from '../../../src/engine/hosts/fact-store.ts';

const known = { value: 'observed' };

function storeWith(volatile?: true | 'cluster') {
  const clock = new ActionClock();
  const store = new FactStore(clock, 'a');
  store.set({ key: 'fact', volatile }, known);
  return { clock, store };
}

describe('a stored fact', () => {
  it('is outdated by any action on its host, and stays the last result', () => {
    const { clock, store } = storeWith();
    expect(store.get('fact')).toBe(known);
    clock.acted(['a'], true);
    expect(store.get('fact')).toBeUndefined();
    expect(store.last('fact')).toBe(known);
  });

  it('is outdated by an action on another host for that host, and for all from the next barrier on', () => {
    const { clock, store } = storeWith();
    clock.acted(['b']);
    expect([store.get('fact'), store.get('fact', 'b'), store.get('fact', 'c')]).toEqual([
      known,
      undefined,
      known,
    ]);
    clock.barrier();
    expect(store.get('fact')).toBeUndefined();
  });

  it('outlasts a barrier without an action', () => {
    const { clock, store } = storeWith();
    clock.barrier();
    expect(store.get('fact')).toBe(known);
  });

  it('is outdated by an action that ended while it was queried', () => {
    const { clock, store } = storeWith();
    const sent = clock.stamp();
    clock.acted(['a']);
    store.set({ key: 'fact' }, known, sent);
    expect(store.get('fact')).toBeUndefined();
  });

  it('is outdated by an action on any host if it is volatile', () => {
    const { clock, store } = storeWith(true);
    clock.acted(['b'], true);
    expect(store.get('fact')).toBeUndefined();
  });

  it('outlasts a step that only wrote files if it is about the cluster', () => {
    const { clock, store } = storeWith('cluster');
    clock.acted(['a'], true);
    expect(store.get('fact')).toBe(known);
    clock.acted(['b']);
    expect(store.get('fact')).toBeUndefined();
  });

  it('about the cluster is queried again after some seconds in which files were written', () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(1000);
    onTestFinished(() => now.mockRestore());
    const { clock, store } = storeWith('cluster');
    now.mockReturnValue(61_000);
    expect(store.get('fact')).toBe(known);
    clock.acted(['a'], true);
    expect(store.get('fact')).toBeUndefined();
  });

  it('can be forgotten', () => {
    const { store } = storeWith();
    store.forget(['fact']);
    expect(store.last('fact')).toBeUndefined();
  });
});
