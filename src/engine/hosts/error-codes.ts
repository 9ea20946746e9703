import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { jsonText } from '../../core/whole-number.ts';

export const hostUnknown = declareError('HOST_UNKNOWN', {
  explanation: 'A command or a task names a host that is not in the inventory, or not in the cluster.',
  message: ({ name }: { name: string }) => `${JSON.stringify(name)} is not in the inventory`,
  fix: 'Name a host of the inventory, or localhost.',
  example: { name: 'node9' },
});

export const factUnparsable = declareError('FACT_UNREADABLE', {
  explanation:
    'A query about a host or the control node failed, or returned output that fleet does not understand.',
  message: ({ key, reason }: { host: string; key: string; reason: string }) =>
    `cannot parse the output of the query ${key}: ${reason}`,
  fix: ({ host }) => `Inspect the host's facts: fleet facts --limit ${quote(host)} --output json`,
  library: { fix: ({ host }) => `Inspect the facts of ${host}: fleet facts --output json` },
  example: { host: 'node1', key: 'k3s:nodes', reason: 'Unexpected end of JSON input' },
});

export const factMissing = factUnparsable.variant({
  message: ({ key }: { key: string }) => `the host returned no result for the query ${key}`,
  example: { key: 'k3s:nodes' },
});

export const controlFactFailed = factUnparsable.variant({
  message: ({ reason }: { reason: string }) => reason,
  example: { reason: 'EISDIR: illegal operation on a directory, read' },
});

export const runInterrupted = declareError('INTERRUPTED', {
  explanation: 'Ctrl-C, a signal or a lost lock stopped the run before the host had finished its tasks.',
  message: ({ nextTask }: { nextTask?: string }) =>
    nextTask === undefined ? 'interrupted' : `interrupted before "${nextTask}"`,
  fix: 'Run the same command again: it continues where it stopped.',
  example: { nextTask: 'Start or restart k3s' },
});

export const variableType = declareError('VARIABLE_TYPE', {
  explanation: 'An inventory variable has a value of the wrong type or form.',
  message: ({ name, expected, value }: { name: string; expected: string; value: unknown }) => {
    const isDict = value !== null && typeof value === 'object';
    const kind = Array.isArray(value) ? 'a list' : isDict ? 'a dict' : jsonText(value);
    return `"${name}" must be ${expected}, not ${kind}`;
  },
  fix: ({ name }) => `Correct the value; \`fleet explain ${name}\` lists the valid ones.`,
  example: { name: 'api_port', expected: 'a whole number', value: 'https' },
});
