import { meant } from '../../core/nearest.ts';
import type { Handler } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, type PlayState, report, shortNameOf } from './context.ts';

/** Adds a handler to the play. @param bareName its name without the role prefix */
export function addHandler({ play, role }: Context, written: Handler, bareName: string): void {
  const withShortRole = role?.collection === undefined ? [] : [`${shortNameOf(role)} : ${bareName}`];
  const handler = { ...written, listen: [...written.listen, ...withShortRole] };
  play.handlers.push({ handler, bareName });
  for (const name of [bareName, handler.name, ...handler.listen]) play.handlerNames.add(name);
}

/** Unlike in Ansible, a task that a handler includes can be notified itself, if no handler has that name or topic. */
export function adoptIncludedHandlers(play: PlayState): void {
  const unknown = new Set(
    play.notified.map(({ name }) => name).filter((name) => !play.handlerNames.has(name)),
  );
  for (const { handler, bareName } of play.includedHandlers) {
    const names = [bareName, handler.name, ...handler.listen].filter((name) => unknown.has(name));
    if (names.length === 0) continue;
    const isNameFree = !play.handlerNames.has(bareName);
    const name = isNameFree ? bareName : `${bareName} (included)`;
    play.handlers.push({
      handler: { ...handler, name: isNameFree ? handler.name : name, listen: names },
      bareName: name,
    });
    for (const one of names) play.handlerNames.add(one);
  }
}

/** The handlers of a play, those of its roles first. Of two with one name, Ansible notifies the first one of the last file. */
export function handlersOf({ handlers: drafts }: PlayState): readonly Handler[] {
  const notified = new Map<string, Handler>();
  for (const { handler, bareName } of drafts)
    if (notified.get(bareName)?.where?.file !== handler.where?.file) notified.set(bareName, handler);
  return drafts.flatMap(({ handler, bareName }) => {
    const { name, listen } = handler;
    if (notified.get(bareName) === handler)
      return [{ ...handler, listen: name === bareName ? listen : [...new Set([bareName, ...listen])] }];
    // The plain name notifies only the winning handler; this one keeps its role-prefixed name and its `listen` topics.
    if (name === bareName && listen.length === 0) return [];
    return [name === bareName ? { ...handler, name: `${bareName} (overridden)` } : handler];
  });
}

/** Reports every `notify` without a handler, as far as handlers are known before the run. */
export function checkNotified(context: Context): void {
  const { handlerNames: names, handlersOpen, notified } = context.play;
  if (handlersOpen || [...names].some(hasTemplate)) return;
  for (const { name, where } of notified) {
    if (hasTemplate(name) || names.has(name)) continue;
    report(context, {
      code: 'PLAYBOOK_HANDLER_UNKNOWN',
      message: `no handler is called '${name}', and none listens to it`,
      fix: meant(
        name,
        names,
        names.size === 0 ? "Write it under 'handlers:'." : `There are ${[...names].join(', ')}.`,
      ),
      where,
    });
  }
}
