import type { DeclaredProblem } from '../../core/declare-error.ts';
import { isDict } from '../../core/dict.ts';
import type { FleetError } from '../../core/errors.ts';
import { withSecretsAs } from '../../core/secrets/secret.ts';
import type { Host } from '../../engine/fleet.ts';
import { labelProblem, taintProblem } from '../rules/mark-problems.ts';
import { type NodeMarks, parseLabel, parseTaint, taintIdentity, writtenMarks } from '../rules/node-marks.ts';
import type { EntryAddress } from './entry-position.ts';
import { entryProblem, firstErrors } from './entry-problems.ts';
import { labelMalformed, taintMalformed } from './error-codes.ts';

interface MarkVariable<Mark> {
  readonly name: string;
  readonly textsOf: (value: unknown) => readonly string[];
  readonly parse: (text: string) => Mark | undefined;
  readonly malformed: (text: string) => DeclaredProblem;
}

const labelVariable = {
  name: 'node_labels',
  textsOf: writtenMarks.labels,
  parse: parseLabel,
  malformed: (value: string) => labelMalformed({ value, ...labelProblem(value) }),
};
const taintVariable = {
  name: 'node_taints',
  textsOf: writtenMarks.taints,
  parse: parseTaint,
  malformed: (value: string) => taintMalformed({ value, ...taintProblem(value) }),
};

/**
 * The labels and taints of a host's node, combined from all levels of the inventory.
 * @throws FleetError `VARIABLE_TYPE` for the first invalid label or taint
 */
export function nodeMarksOf(host: Host): NodeMarks {
  const labels = marksOf(host, labelVariable);
  const taints = marksOf(host, taintVariable);
  return {
    labels: Object.fromEntries(labels),
    taints: [...new Map(taints.map((taint) => [taintIdentity(taint), taint])).values()],
  };
}

/** The invalid labels or taints at all levels of the inventory. */
export function markErrors(host: Host, name: 'node_labels' | 'node_taints'): readonly FleetError[] {
  const variable: MarkVariable<unknown> = name === 'node_labels' ? labelVariable : taintVariable;
  const invalid = entriesOf(host, variable).filter(({ text }) => variable.parse(text) === undefined);
  return firstErrors(invalid, (entry) => entryProblem(host, name, entry, variable.malformed(entry.text)));
}

function marksOf<Mark>(host: Host, variable: MarkVariable<Mark>): readonly Mark[] {
  return entriesOf(host, variable).map((entry) => {
    const mark = variable.parse(entry.text);
    if (mark !== undefined) return mark;
    throw entryProblem(host, variable.name, entry, variable.malformed(entry.text));
  });
}

function entriesOf(
  host: Host,
  { name, textsOf }: MarkVariable<unknown>,
): readonly (EntryAddress & { readonly text: string })[] {
  return host.vars.levels(name).flatMap((written, level) => {
    const value = withSecretsAs(written, (secret) => secret.reveal());
    return [value].flat().flatMap((item: unknown, index) => {
      const texts = textsOf([item]);
      // A dict has a key for each text, unless it is one `{key, value}`.
      const names = isDict(item) && Object.keys(item).length === texts.length ? Object.keys(item) : [];
      const outer = Array.isArray(value) ? [index] : [];
      return texts.map((text, at) => ({ text, level, keys: [...outer, ...names.slice(at, at + 1)] }));
    });
  });
}
