import { Secret } from '../../core/secrets/secret.ts';
import { type Action, isDescribed, isPreparation } from '../action.ts';
import { describeAction } from '../actions/action-text.ts';
import { type Danger, type DangerKind, type DangerSubject, dangerSubject } from '../danger.ts';
import type { AnyChange } from '../step.ts';

/** The dangers of a change: those that its step names, and those of its actions. */
export function dangersOf({
  dangers = [],
  actions,
}: Pick<AnyChange, 'dangers' | 'actions'>): readonly Danger[] {
  const inActions = actions.flatMap((action): readonly Danger[] => {
    const kind = dangerOf(action);
    if (kind === 'none') return [];
    const subject = subjectOf(action);
    if (!isDescribed(action)) return [{ kind, subject, what: describeAction(action) }];
    const { what, plural, host } = action;
    return [{ kind, subject, what, plural, cluster: host === undefined ? undefined : true }];
  });
  // A step names what it removes, and drains or stops before that.
  const first = inActions.findLastIndex(({ kind }) => kind === 'interrupts') + 1;
  return [...inActions.slice(0, first), ...dangers, ...inActions.slice(first)];
}

/** Whether the dangers of a change leave nothing else to say about it. */
export function isAllDanger({ actions, dangers = [] }: Pick<AnyChange, 'dangers' | 'actions'>): boolean {
  const isNamed = (action: Action, { subject, what }: Danger): boolean =>
    subject === undefined
      ? isDescribed(action) && action.what === what
      : JSON.stringify(subject) === JSON.stringify(subjectOf(action));
  return actions.every(
    (action) =>
      isPreparation(action) || dangerOf(action) !== 'none' || dangers.some((one) => isNamed(action, one)),
  );
}

function subjectOf(action: Action): DangerSubject | undefined {
  if (action.kind === 'reboot') return dangerSubject('reboot');
  if (action.kind === 'remove')
    return dangerSubject(action.recursive === true ? 'tree' : 'path', action.path);
  return isDescribed(action) ? action.subject : undefined;
}

function dangerOf(action: Action): DangerKind | 'none' {
  if (action.kind === 'reboot') return 'interrupts';
  if (action.kind === 'remove') return action.danger ?? 'removes';
  if (action.kind === 'run') return action.danger ?? dangerOfScript(action.script.text);
  if (action.kind !== 'request') return 'none';
  return (
    action.danger ?? (action.writes.flat().some(({ method }) => method === 'DELETE') ? 'removes' : 'none')
  );
}

const removal =
  /(?:^|[\s;&|({/])(?:rm|unlink|shred|wipefs|truncate|mkfs[.\w]*|userdel|deluser|groupdel|delgroup|umount|rmmod)(?=\s|$)|\b(?:delete|\w*remove|erase|purge|destroy|uninstall|prune|drop)\b/i;

const interruption =
  /(?:^|[\s;&|({/])(?:reboot|shutdown|poweroff|halt|systemctl stop|kubectl drain)(?=\s|$)|\bservice \S+ stop\b/;

/** If a step declares no danger for its script, it is detected from the commands, so that no deletion goes unreported. */
export function dangerOfScript(script: string): DangerKind | 'none' {
  const text = withoutTempFileCleanup(script);
  if (removal.test(text)) return 'removes';
  return interruption.test(text) ? 'interrupts' : 'none';
}

/**
 * The possible dangers of a task that a plan cannot decide yet.
 * @param presumed the task's change on the current facts, if it has one
 */
export function possibleDangers(task: string, args: unknown, presumed?: AnyChange): readonly Danger[] {
  const known = presumed === undefined ? [] : dangersOf(presumed);
  if (known.some(({ kind }) => kind === 'removes')) return known;
  const words = wordsIn(args).join('\n');
  if (!removal.test(words) && !/\babsent\b/.test(words)) return known;
  const what = `${task}: this may remove something, which is decided only after an earlier change`;
  return [...known, { kind: 'removes', what, undecided: true }];
}

/** All strings in the arguments, and the names of the flags that are set. */
function wordsIn(args: unknown): readonly string[] {
  if (typeof args === 'string') return [args];
  if (args instanceof Secret) return [args.reveal()];
  if (Array.isArray(args)) return args.flatMap(wordsIn);
  if (typeof args !== 'object' || args === null) return [];
  return Object.entries(args).flatMap(([name, value]) => (value === true ? [name] : wordsIn(value)));
}

/** Strips the cleanup of the script's temporary files: in a trap, or by a name from mktemp. */
function withoutTempFileCleanup(script: string): string {
  const made = [...script.matchAll(/\b(\w+)=\$\(mktemp\b/g)].map(([, name]) => `rm -f "$${name}"`);
  return made.reduce(
    (text, one) => text.replaceAll(one, ''),
    script.replace(/\btrap (?:'[^']*'|"[^"]*")/g, ''),
  );
}
