import { declareError } from '../../core/declare-error.ts';
import { argsQuoteUnclosed } from '../inventory/error-codes.ts';

export const notAK3sNode = declareError('NOT_A_K3S_NODE', {
  explanation:
    'A step or a command for k3s nodes was given a host that is not a server or an agent of the cluster.',
  message: ({ host }: { host: string }) =>
    `${host} is in neither the server nor the agent group of a cluster`,
  fix: 'Put the host into the group server or agent of the inventory.',
  example: { host: 'node1' },
});

export const extraArgsUnclosedQuote = argsQuoteUnclosed.variant({
  message: 'the extra flags of k3s contain a quote that is not closed',
  fix: 'Close the quote in extra_server_args or extra_agent_args.',
});
