import { FilterArguments } from './arguments.ts';
import type { Budget } from './budget.ts';
import { DateTime, localTime } from './date-time.ts';
import { TemplateError } from './error.ts';
import { toText } from './python-text.ts';
import { formatDateTime } from './time-format.ts';
import { unrepeatable } from './unrepeatable.ts';
import {
  type Callable,
  defined,
  dictEntries,
  isMapping,
  isNumber,
  Namespace,
  numberOf,
  Undefined,
} from './value.ts';
import { limitItems } from './value-limit.ts';

/** The functions of templates, besides those for lookups. */
export const FUNCTIONS: Readonly<Record<string, (budget: Budget) => Callable>> = {
  range: (budget) => (args) => rangeOf(args, budget),
  dict: () => entriesOf,
  namespace: () => (args, named) => new Namespace(entriesOf(args, named)),
  undef: () => (args, named) => new Undefined(toText(args[0] ?? named.get('hint') ?? 'undefined')),
  cycler: () => cycler,
  joiner: () => (args, named) => {
    let calls = 0;
    return () => (calls++ === 0 ? '' : (args[0] ?? named.get('sep') ?? ', '));
  },
  now: () => (args, named) => now(new FilterArguments(args, named)),
};

function cycler(items: readonly unknown[]): Namespace {
  const values = new Map<unknown, unknown>();
  let position = 0;
  const moveTo = (next: number): unknown => {
    const before = values.get('current');
    position = next % items.length;
    values.set('current', items[position]);
    return before;
  };
  moveTo(0);
  values.set('next', () => moveTo(position + 1));
  values.set('reset', () => {
    moveTo(0);
    return null;
  });
  return new Namespace(values);
}

function now(args: FilterArguments): DateTime | string {
  const at = unrepeatable(new Date());
  const time = args.flag(0, 'utc', false) ? new DateTime(at.getTime() * 1000) : localTime(at);
  const format = args.maybeText(1, 'fmt');
  return format === undefined || format === '' ? time : formatDateTime(format, time);
}

/** The entries of `dict(…)`: of a dict or a list of pairs, then the named arguments. */
function entriesOf([from]: readonly unknown[], named: ReadonlyMap<string, unknown>): Map<unknown, unknown> {
  const pairs = Array.isArray(from) ? from.filter(Array.isArray) : isMapping(from) ? dictEntries(from) : [];
  return new Map([...pairs.map(([key, value]): [unknown, unknown] => [key, value]), ...named]);
}

function rangeOf(args: readonly unknown[], budget: Budget): readonly unknown[] {
  const numbers = args.map((arg) => {
    const number = defined(arg);
    if (isNumber(number) && Number.isInteger(numberOf(number))) return numberOf(number);
    throw new TemplateError('failed', 'range needs whole numbers');
  });
  const [from = 0, to = 0, step = 1] = numbers.length === 1 ? [0, numbers[0]] : numbers;
  if (step === 0) throw new TemplateError('failed', 'the step of range cannot be zero');
  const length = Math.max(0, Math.ceil((to - from) / step));
  limitItems(length);
  budget.spend(length);
  return Array.from({ length }, (_item, index) => from + index * step);
}
