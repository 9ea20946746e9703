import { declareError } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { etcdFull, noServerReady, quorumLost } from '../planner/error-codes.ts';
import { goneHostReachable, serversUnreachable } from '../restore/error-codes.ts';
import { type EtcdSpace, higherQuota } from '../rules/etcd-quota.ts';
import {
  faultsText,
  ifLost,
  type NeededRecovery,
  type RecoverRequest,
  recoverCall,
  recoverCommand,
} from '../rules/recovery-advice.ts';

type Names = readonly string[];

/** The fix for the command line and for the library. */
function advising<Details>(fix: (details: Details, recover: typeof recoverCommand) => string) {
  return {
    fix: (details: Details): string => fix(details, recoverCommand),
    library: { fix: (details: Details): string => fix(details, recoverCall) },
  };
}

const recoveryAdvice = advising(({ gone }: NeededRecovery, recover) =>
  gone.length === 0
    ? `Continue with the newest intact data: ${recover({})}. Pods keep running, and no data is deleted.`
    : ifLost(gone, recover({ gone })),
);

export const resetNeeded = quorumLost.variant({
  message: (needed: NeededRecovery) => `too few etcd members can run: ${faultsText(needed)}`,
  ...recoveryAdvice,
  example: { gone: ['server1', 'server2'], faults: [] },
});

export const rejoinNeeded = declareError('REJOIN_NEEDED', {
  explanation:
    'etcd can work, but some servers cannot take part with the data or the address that they have.',
  message: (needed: NeededRecovery) => `servers must join etcd again: ${faultsText(needed)}`,
  ...recoveryAdvice,
  example: { gone: [], faults: [{ host: 'server2', reason: 'its address has changed' }] },
});

export const startNeeded = declareError('RECOVERY_NOT_NEEDED', {
  explanation: 'Nodes are down, but their data shows no fault, so `fleet start` or `fleet up` is the cure.',
  message: ({ hosts }: { hosts: Names }) => `k3s is stopped on ${nameList(hosts)}`,
  fix: 'Run `fleet start`.',
  example: { hosts: ['server1'] },
});

export const upNeeded = startNeeded.variant({
  message: ({ hosts }: { hosts: Names }) =>
    `k3s is not ready on ${nameList(hosts)}, and no data needs to be replaced`,
  fix: 'Run `fleet up`, which installs or starts k3s, waits for it, and says why it fails.',
  example: { hosts: ['node1'] },
});

export const removalNeeded = startNeeded.variant({
  message: ({ hosts }: { hosts: Names }) =>
    `the cluster has no embedded etcd, and needs no recovery to continue without ${nameList(hosts)}`,
  fix: 'Run fleet remove with these hosts.',
  example: { hosts: ['node1'] },
});

export const noQuorumYet = noServerReady.variant({
  message: ({ servers }: { servers: Names }) =>
    `${listed(servers)} run with their data, and no API server is ready`,
  fix: 'Run `fleet up`, which waits for k3s, and says why it fails. The servers must reach each other on port 2380.',
  example: { servers: ['server1', 'server2'] },
});

interface Candidates {
  readonly gone: Names;
  readonly candidates: readonly { readonly host: string; readonly revision: number | undefined }[];
  /** Servers whose etcd the others do not know, as after a reset by hand. */
  readonly apart: Names;
}

export const sourceUnknown = declareError('RECOVERY_SOURCE', {
  explanation:
    'fleet cannot tell which server has the newest data, or the chosen one cannot be the source of a recovery.',
  message: ({ candidates, apart }: Candidates) =>
    `fleet cannot tell which server has the newest data: ${
      apart.length > 0
        ? `the etcd of ${listed(apart)} is not that of the others, as after a reset`
        : candidates
            .map(({ host, revision }) =>
              revision === undefined ? `etcd does not run on ${host}` : `${host} has revision ${revision}`,
            )
            .join(', ')
    }`,
  ...advising(({ gone }: Candidates, recover) => {
    const command = `${recover({ gone, from: 'HOST' })}, with the server that was in use last`;
    return gone.length === 0 ? `Name the source: ${command}.` : ifLost(gone, command);
  }),
  example: {
    gone: [],
    apart: [],
    candidates: [
      { host: 'server1', revision: 1472 },
      { host: 'server2', revision: undefined },
    ],
  },
});

export const sourceUnusable = sourceUnknown.variant({
  message: ({ host, reason }: { host: string; reason: string; gone: Names }) =>
    `${host} cannot be the source: ${reason}`,
  ...advising(({ gone }: { gone: Names }, recover) => `Let fleet choose: ${recover({ gone })}.`),
  example: { host: 'server1', reason: 'its etcd data is damaged', gone: [] },
});

export const membersUnreachable = serversUnreachable.variant({
  message: ({ servers, reason }: RecoverRequest & { servers: Names; reason: string }) =>
    `${nameList(servers)} cannot be reached (${reason}), and may still run with newer data`,
  ...advising(({ servers, gone = [], from }: RecoverRequest & { servers: Names }, recover) =>
    ifLost(servers, recover({ gone: [...gone, ...servers], from })),
  ),
  example: { servers: ['server2'], reason: 'connection timed out' },
});

export const goneHostsAnswer = goneHostReachable.variant({
  message: ({ hosts }: RecoverRequest & { hosts: Names }) =>
    `fleet reaches ${listed(hosts)}, and a machine that answers is not gone`,
  ...advising((request: RecoverRequest, recover) => `Include the machines that answer: ${recover(request)}.`),
  example: { hosts: ['server2'], gone: ['server1'] },
});

export const goneMembersVote = goneHostReachable.variant({
  message: ({ gone }: { gone: Names }) =>
    `etcd has a quorum, which it could not have without one of ${listed(gone)}`,
  fix: 'Repair the network or the login, or switch the machines off.',
  example: { gone: ['server1', 'server2'] },
});

export const fullEtcdNeedsReset = etcdFull.variant({
  message: (space: EtcdSpace) => etcdFull(space).message,
  ...advising(
    (space: EtcdSpace, recover) =>
      `Set ${higherQuota(space)}, and run ${recover({})}. Then delete the objects that have filled etcd.`,
  ),
  example: { quotaBytes: 2 * 1024 ** 3 },
});

export const quotaBlocksRecovery = etcdFull.variant({
  message: (space: EtcdSpace) => etcdFull(space).message,
  fix: (space) => `Set ${higherQuota(space)}, and run the same command again.`,
  example: { quotaBytes: 2 * 1024 ** 3 },
});

export const lostAddressInSetting = declareError('ADDRESS_LOST', {
  explanation:
    'A setting of k3s in the inventory has the former address of a server, so k3s could not start after a recovery.',
  message: ({ host, setting, address }: { host: string; setting: string; address: string }) =>
    `${setting} of ${host} has ${address}, which no server has any more`,
  fix: 'Correct or remove that setting in the inventory, and run the same command again.',
  example: { host: 'server1', setting: 'node-ip', address: '192.0.2.11' },
});

export const agentsLeftOut = declareError('AGENTS_LEFT_OUT', {
  explanation: 'A recovery does not wait for unreachable agents. This is a warning.',
  message: ({ agents }: { agents: Names }) => `the recovery cannot reach ${nameList(agents)}`,
  fix: 'Check the addresses in the inventory. When the agents are back, run `fleet up`.',
  example: { agents: ['node1'] },
});
