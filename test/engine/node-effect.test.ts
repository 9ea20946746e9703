import { expect, test } from 'vitest';
import { type AnyStep, change, effectsOf } from '../../src/engine/step.ts';

test.each<[Partial<AnyStep>, string[]]>([
  [{ name: 'k3s_bounce' }, ['undeclared']],
  [{ readsOnly: true }, ['live']],
  [{ nodeEffect: 'live' }, ['live']],
  [{ nodeEffect: ['drain', 'restart'] }, ['drain', 'restart']],
])('the step %j has the effects %j', (step, effects) => {
  expect(effectsOf(step as AnyStep)).toEqual(effects);
});

test('a reboot among the actions counts, whatever the step declares', () => {
  const reboots = change('it must', [{ kind: 'reboot', because: 'it must', deadlineMs: 1000 }]);
  expect(effectsOf({ nodeEffect: 'live' } as AnyStep, reboots)).toContain('reboot');
});
