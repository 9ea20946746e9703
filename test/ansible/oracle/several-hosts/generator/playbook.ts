import { Dice } from '../../../inventory/random-inventory.ts';
import type { Mapping } from '../../generator/scene.ts';
import {
  type Allowed,
  allowedIn,
  type FailurePolicy,
  mayHaveBatches,
  withoutDefectsOfFailedHandlers,
} from '../exemptions.ts';
import type { Scenario } from '../scenario.ts';
import { handlersOf, notificationsOf } from './handlers.ts';
import { hostNames, inventoryOf } from './inventory.ts';
import { addRole, useOf } from './roles.ts';
import { Scene } from './scene.ts';
import { failingTask } from './single-tasks.ts';
import { tasksOf } from './task-lists.ts';

export function scenarioOf(seed: number): Scenario {
  // Neighbouring seeds would begin with similar rolls.
  const dice = new Dice(Math.imul(seed, 0x9e3779b1));
  const playCount = dice.pick([1, 1, 2, 2, 3]);
  const policy = dice.pick<FailurePolicy>([
    ...Array.from({ length: 4 }, () => ({ kind: 'default' }) as const),
    { kind: 'max_fail_percentage' },
    { kind: 'any_errors_fatal', play: dice.roll(playCount) },
  ]);
  const shared = allowedIn(-1, playCount, policy);
  const absent = dice.chance(60) ? dice.pick(['w1', 'w2', 'w3']) : undefined;
  const away = shared.failures && dice.chance(25) ? absent : undefined;
  const hosts = hostNames.filter((host) => host !== absent);
  const s = new Scene(dice, hosts, dice.chance(15), dice.chance(20));

  for (const path of ['group_vars/all', 'group_vars/web', `host_vars/${dice.pick(hosts)}`])
    s.documents[`${path}.yml`] = s.maybe(35, s.variable(path));
  const roles: string[] = [];
  for (let left = dice.pick([0, 1, 2, 2, 3]); left > 0; left -= 1) roles.push(addRole(s, [...roles], shared));
  const plays = Array.from({ length: playCount }, (_, index) => {
    const allowed = allowedIn(index, playCount, policy);
    const play = playOf(s, roles, allowed, failureKeywords(s, policy, index), playCount);
    const { serial: _serial, ...whole } = play;
    return mayHaveBatches(index, away !== undefined, policy) ? play : whole;
  });
  return withoutDefectsOfFailedHandlers({
    inventory: inventoryOf(dice, hosts, away),
    hasUnreachableHost: away !== undefined,
    flags: flagsOf(s),
    plays,
    documents: s.documents,
  });
}

function failureKeywords(s: Scene, policy: FailurePolicy, play: number): Mapping {
  if (policy.kind === 'any_errors_fatal') return policy.play === play ? { any_errors_fatal: true } : {};
  if (policy.kind === 'default') return {};
  return s.maybe(75, { max_fail_percentage: s.dice.pick([0, 25, 34, 50]) });
}

function playOf(
  s: Scene,
  roles: readonly string[],
  allowed: Allowed,
  onFailure: Mapping,
  playCount: number,
): Mapping {
  const used = roles.length === 0 ? [] : s.several(0, playCount === 1 ? 3 : 2, () => s.dice.pick(roles));
  const handlers = ['play', 'play', ...used].flatMap(notificationsOf);
  const forcesHandlers = s.dice.chance(allowed.always ? 15 : 0);
  const place = { allowed, directory: '', isInRole: false, forcesHandlers, depth: 0, roles, handlers };
  const most = Math.ceil(4 / playCount);
  const failing = Object.keys(onFailure).length > 0 ? [failingTask(s, place)].flat() : [];
  return {
    hosts: s.dice.chance(65) ? 'all' : s.dice.pick(['web', 'web', 'db:web', 'all:!w1', 'db', 'localhost']),
    ...s.maybe(30, { serial: s.dice.pick([1, 2, 2, 3, '50%', [1, 2]]) }),
    ...s.maybe(20, { order: s.dice.pick(['sorted', 'reverse_sorted', 'reverse_inventory']) }),
    ...s.maybe(5, { throttle: s.dice.pick([1, 2]) }),
    ...(forcesHandlers ? { force_handlers: true } : {}),
    ...onFailure,
    vars: { play_service: 'daemon', ...s.maybe(30, s.variable('play')) },
    ...(s.dice.chance(10) ? { vars_files: [variablesFile(s)] } : {}),
    ...(s.dice.chance(20) ? { pre_tasks: tasksOf(s, place, 1, 1) } : {}),
    ...(used.length > 0 ? { roles: used.map((role) => useOf(s, role)) } : {}),
    tasks: [...tasksOf(s, place, 1, most), ...failing, ...tasksOf(s, place, 1, 1)],
    ...(s.dice.chance(20) ? { post_tasks: tasksOf(s, place, 1, 1) } : {}),
    handlers: handlersOf(s, 'play', allowed),
  };
}

function variablesFile(s: Scene): string {
  const path = `${s.name('f')}.yml`;
  s.documents[path] = s.variable('vars_files');
  return path;
}

function flagsOf(s: Scene): Scenario['flags'] {
  const selections = [
    { tags: ['x'] },
    { tags: ['x', 'untagged'] },
    { skipTags: ['x'] },
    { tags: ['x', 'y'], skipTags: ['y'] },
  ];
  return {
    ...(s.check ? { check: true } : {}),
    ...(s.hasTags ? s.dice.pick(selections) : {}),
    ...s.maybe(15, {
      limit: s.dice.pick(['web', `all:!${s.dice.pick(s.hosts)}`, s.hosts.slice(1, 3).join(',')]),
    }),
    ...s.maybe(6, { extra: ['v1=extra'] }),
  };
}
