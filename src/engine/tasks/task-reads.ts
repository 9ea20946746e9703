import { isDict } from '../../core/dict.ts';
import { oncePer } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { Variables } from '../fleet.ts';
import { type DynamicInclude, type Task, writtenTask } from '../play.ts';

/** Which variables the templates of a task read, found by looking for names in its text. */

type Templated = Task | DynamicInclude;

/** The names and inputs that a set of templates refers to. */
interface Mentions {
  readonly names: ReadonlySet<string>;
  /** The templates read the variables of other hosts. */
  readonly others: boolean;
  /** The templates read variables whose names are computed. */
  readonly anything: boolean;
  /** The templates read files of the control node. */
  readonly files: boolean;
  /** The templates read the time of day. */
  readonly time: boolean;
}

const aboutOthers = /\b(?:hostvars|merge_variables)\b/;
const computedName =
  /\bvars\s*\[|\b(?:lookup|query|q)\(\s*['"](?:\w+\.\w+\.)?(?:vars|setting|input|varnames|template|merge_variables)['"]/;

const aboutFiles =
  /\b(?:lookup|query|q)\s*\(|\b(?:fileglob|realpath)\b|(?:\bis\s+(?:not\s+)?|['"]|builtin\.)(?:is_)?(?:exists|file|dir|directory|link|link_exists|mount|same_file)\b/;

/** Such a lookup reads only the variable that it names. */
const namedSetting = /\blookup\('(?:setting|input)', '(\w+)'\)/g;

function mentionsIn(texts: readonly string[]): Mentions {
  const text = texts.join('\n').replace(namedSetting, '$1');
  return {
    names: new Set(text.match(/[A-Za-z_]\w*/g)),
    others: aboutOthers.test(text),
    anything: computedName.test(text),
    files: aboutFiles.test(text),
    time: /\b(?:now\s*\(|strftime\b)/.test(text),
  };
}

/** The strings in a value. Instances of classes, such as `hostvars` and the output of hosts, hold no templates. */
function stringsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  if (value instanceof Secret) return [value.reveal()];
  return Array.isArray(value) || isDict(value) ? Object.values(value).flatMap(stringsIn) : [];
}

function mentionsOfValue(value: unknown): Mentions {
  return mentionsIn(stringsIn(value).filter((text) => /\{[{%]/.test(text)));
}

const mentionsOfObject = oncePer((value: object) => mentionsOfValue(value));

const mentionsOfTask = oncePer((task: Templated): Mentions => {
  const conditions = [task.when, task.loop?.breakWhen];
  const common = [task.name, task.loop?.over, task.loop?.label, task.loop?.templated];
  const withConditions = (values: readonly unknown[]): Mentions =>
    mentionsIn(stringsIn([...conditions.flat().map((one) => one?.expression), ...values]));
  if (task.kind === 'include') return withConditions([...common, task.args]);
  conditions.push(task.until?.conditions, task.changedWhen, task.failedWhen);
  const { args, delegateTo, become, notify, environment, templated, templateSources } = task;
  return withConditions([
    ...common,
    ...[args, delegateTo, become, notify, environment, templated, templateSources],
  ]);
});

/** Whether `is` is true for the templates of a task, or for those of a variable that they refer to. */
function mentions(task: Templated, scope: Variables, is: (found: Mentions) => boolean): boolean {
  return leadsTo(mentionsOfTask(task.kind === 'task' ? writtenTask(task) : task), scope, is);
}

function leadsTo(own: Mentions, scope: Variables, is: (found: Mentions) => boolean): boolean {
  if (is(own)) return true;
  const names = new Set(own.names);
  for (const name of names) {
    const value = scope.raw(name);
    const isObject = typeof value === 'object' && value !== null;
    if (!isObject && typeof value !== 'string') continue;
    const found = isObject ? mentionsOfObject(value) : mentionsOfValue(value);
    if (is(found)) return true;
    for (const inner of found.names) names.add(inner);
  }
  return false;
}

/**
 * Whether a task reads one of these variables, directly or through other variables. A name in plain text counts too: in an apply this
 * costs a round trip, and in check mode the task is shown as "known after apply".
 */
export function readsAny(task: Templated, names: ReadonlySet<string>, scope: Variables): boolean {
  if (names.size === 0) return false;
  return mentions(task, scope, (found) => [...names].some((name) => found.names.has(name)));
}

/** Like `readsAny`, but also true if the task computes the name of a variable. */
export function mayRead(task: Templated, names: ReadonlySet<string>, scope: Variables): boolean {
  return names.size > 0 && mentions(task, scope, mayName(names));
}

function mayName(names: ReadonlySet<string>): (found: Mentions) => boolean {
  return (found) => found.anything || [...names].some((name) => found.names.has(name));
}

/** Whether the `when` of a task may read one of these variables. */
export function conditionReads({ when }: Task, names: ReadonlySet<string>, scope: Variables): boolean {
  const own = mentionsIn(when.map(({ expression }) => String(expression)));
  return leadsTo(own, scope, mayName(names));
}

/** Whether a task may read variables that other hosts registered or gathered. */
export function readsOthers(task: Templated, scope: Variables): boolean {
  return mentions(task, scope, (found) => found.others);
}

/** Whether the value of a task's templates depends on when they are rendered. */
export function readsOutside(task: Task, scope: Variables): boolean {
  return mentions(task, scope, (found) => found.files || found.time);
}
