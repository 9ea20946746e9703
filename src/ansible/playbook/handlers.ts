import type { Entry, Handler } from '../../engine/play.ts';
import { allEntries } from '../../engine/tasks/entries.ts';
import { withRole, writtenName } from '../../engine/tasks/handler-table.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, type PlayState, report, shortNameOf } from './context.ts';
import { notifiedHandlerUnknown } from './error-codes.ts';

/** The handlers in a compiled list of handlers. The play learns their names. */
export function handlersIn({ play, role }: Context, entries: readonly Entry[]): readonly Handler[] {
  const roleNames = role && [...new Set([role.name, shortNameOf(role)])];
  const handlers = entries.flatMap((entry, index) => {
    const beginsBlock = entry.kind === 'block' || (entries[index - 1]?.kind ?? 'block') === 'block';
    return allEntries([entry]).map(
      (one, at): Handler => ({
        ...one,
        handlerOf: role?.use,
        roleNames,
        beginsBlock: beginsBlock && at === 0,
      }),
    );
  });
  for (const name of handlers.flatMap(notificationsFor)) play.handlerNames.add(name);
  return handlers;
}

function notificationsFor(handler: Handler): readonly string[] {
  return [writtenName(handler), ...(handler.listen ?? [])].flatMap((name) => withRole(handler, name));
}

/** Unlike in Ansible, a task that a handler includes can be notified itself, if no handler has that name or topic. */
export function adoptedHandlers(play: PlayState): readonly Handler[] {
  const unknown = new Set(
    play.notified.map(({ name }) => name).filter((name) => !play.handlerNames.has(name)),
  );
  return play.includedHandlers.flatMap((handler) => {
    const listen = notificationsFor(handler).filter((name) => unknown.has(name));
    if (listen.length === 0) return [];
    // It must not take the notifications of a handler with its name.
    const name = play.handlerNames.has(writtenName(handler)) ? '' : writtenName(handler);
    for (const one of listen) play.handlerNames.add(one);
    return [{ ...handler, declared: handler.declared && { ...handler.declared, name }, listen }];
  });
}

/** Reports every `notify` without a handler, as far as handlers are known before the run. */
export function checkNotified(context: Context): void {
  const { handlerNames: names, handlersOpen, notified } = context.play;
  if (handlersOpen || [...names].some(hasTemplate)) return;
  for (const { name, where } of notified) {
    if (hasTemplate(name) || names.has(name)) continue;
    report(context, { ...notifiedHandlerUnknown({ name, known: [...names] }), where });
  }
}
