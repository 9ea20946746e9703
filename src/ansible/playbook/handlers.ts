import { meant } from '../../core/nearest.ts';
import type { Task } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type Context, report } from './context.ts';

/** The handlers of a play, those of its roles first. Of two with one name, Ansible notifies the first one of the last file. */
export function handlersOf(context: Context): readonly Task[] {
  const drafts = context.play.handlers;
  const notified = new Map<string, Task>();
  for (const { task, bareName } of drafts)
    if (notified.get(bareName)?.where?.file !== task.where?.file) notified.set(bareName, task);
  return drafts.flatMap(({ task, bareName }) => {
    if (notified.get(bareName) === task) {
      const listen = task.name === bareName ? task.listen : [...new Set([bareName, ...task.listen])];
      return [{ ...task, listen }];
    }
    // The plain name notifies only the winning handler; this one keeps its role-prefixed name and its `listen` topics.
    if (task.name === bareName && task.listen.length === 0) return [];
    return [task.name === bareName ? { ...task, name: `${bareName} (overridden)` } : task];
  });
}

/** Reports every `notify` without a handler, as far as handlers are known before the run. */
export function checkNotified(context: Context, handlers: readonly Task[]): void {
  const names = new Set(handlers.flatMap((handler) => [handler.name, ...handler.listen]));
  if (context.play.handlersOpen || [...names].some(hasTemplate)) return;
  for (const { name, where } of context.play.notified) {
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
