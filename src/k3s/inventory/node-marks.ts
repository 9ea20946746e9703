import type { DeclaredProblem } from '../../core/declare-error.ts';
import { withSecretsAs } from '../../core/secret.ts';
import type { Host } from '../../engine/fleet.ts';
import { type NodeMarks, parseLabel, parseTaint, taintIdentity, writtenMarks } from '../rules/node-marks.ts';
import { labelMalformed, taintMalformed } from './error-codes.ts';
import { variableProblem } from './variable-problem.ts';

/**
 * The labels and taints of a host's node, combined from all levels of the inventory.
 * @throws FleetError `VARIABLE_TYPE` for the first invalid label or taint
 */
export function nodeMarksOf(host: Host): NodeMarks {
  const labels = marksOf(host, 'node_labels', writtenMarks.labels, parseLabel, labelMalformed);
  const taints = marksOf(host, 'node_taints', writtenMarks.taints, parseTaint, taintMalformed);
  return {
    labels: Object.fromEntries(labels),
    taints: [...new Map(taints.map((taint) => [taintIdentity(taint), taint])).values()],
  };
}

function marksOf<Mark>(
  host: Host,
  name: string,
  textsOf: (value: unknown) => readonly string[],
  parse: (text: string) => Mark | undefined,
  malformed: (details: { value: string }) => DeclaredProblem,
): readonly Mark[] {
  return host.vars
    .levels(name)
    .flatMap((value) => textsOf(withSecretsAs(value, (secret) => secret.reveal())))
    .map((text) => {
      const mark = parse(text);
      if (mark !== undefined) return mark;
      throw variableProblem(host, name, malformed({ value: text }));
    });
}
