import type { Mapping } from '../../generator/scene.ts';
import { type Allowed, mayRunHandlerOnce } from '../exemptions.ts';
import type { Scene } from './scene.ts';
import { effect, runOnce, shownVariables } from './single-tasks.ts';

/** What the handlers of `owner`, a role or `play`, can be notified by. The variable `OWNER_service` must be `daemon`. */
export function notificationsOf(owner: string): readonly string[] {
  return [`${owner}-first`, `${owner}-daemon`, `${owner}-topic`];
}

export function handlersOf(s: Scene, owner: string, allowed: Allowed): readonly Mapping[] {
  const handler = (name: string): Mapping => {
    const canFail = allowed.failures && s.dice.chance(8);
    return {
      ...effect(s, name, shownVariables),
      ...(canFail ? { failed_when: `inventory_hostname == '${s.dice.pick(s.hosts)}'` } : {}),
      ...s.maybe(10, { when: s.someHosts() }),
      ...(mayRunHandlerOnce(s.check) ? runOnce(s, canFail) : {}),
    };
  };
  const listen = `${owner}-topic`;
  return [
    {
      ...handler(`${owner}-first`),
      ...s.maybe(40, { listen }),
      ...s.maybe(25, { notify: `${owner}-daemon` }),
    },
    { ...handler(`${owner}-daemon`), ...s.maybe(40, { name: `${owner}-{{ ${owner}_service }}` }) },
    // Any role may listen to the topic of the play.
    {
      ...handler(`${owner}-last`),
      listen: s.dice.chance(30) && owner !== 'play' ? [listen, 'play-topic'] : listen,
    },
  ];
}
