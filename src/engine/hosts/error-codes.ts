import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';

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
