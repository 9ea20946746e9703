import { resolve } from 'node:path';
import type { RotationRecord } from '../facts/cluster-record.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { ownServerOf } from '../node/own-server.ts';
import { admit } from '../operation/admit.ts';
import { confirmPlaybook, prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { confirmAndApply, type RunOutcome } from '../operation/run.ts';
import { warnIfTokenHasNoCopy } from '../operation/token-copy.ts';
import { requireIntactMembers } from '../recovery/observe.ts';
import { queryServers, readyServer, type ServerState } from '../snapshots/server-states.ts';
import { tokenFileOf } from '../snapshots/token-file.ts';
import { approvalInputs } from '../up/up.ts';
import { encryptionStatus } from './facts/encryption.ts';

/** New certificates and keys for every node. */
export function rotateCertificates(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const question = 'Give every node new certificates?';
  return confirmPlaybook(loaded, { command: 'rotate', playbook: 'rotate-certs', question }, options, context);
}

/**
 * A new server token, and new bootstrap tokens for the agents.
 * @returns also the unreachable agents, and the local file with the new token, which is empty if the inventory has no token to replace
 */
export async function rotateToken(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome & { readonly tokenFile: string; readonly leftOut: readonly string[] }> {
  requireWholeCluster(loaded, 'a node without the new token could not start again');
  const { server, isLoaded } = await rotatingServer(loaded, 'token', context);
  const tokenFile = tokenFileOf(server, loaded);
  const inputs: OperationInputs = {
    rotate_on: server.host.name,
    rotate_goes_on: isLoaded,
    rotate_note: tokenFile,
    rotate_agent_tokens: true,
  };
  const question = 'Give the cluster a new token, and restart every node with it?';
  warnIfTokenHasNoCopy(loaded, context);
  const run = await prepareClusterRun(
    loaded,
    { command: 'rotate', playbook: 'rotate-token', inputs },
    options,
    context,
  );
  const mayBeDown = loaded.cluster().agents.map(({ name }) => name);
  const leftOut = new Set<string>();
  const emit: OperationContext['emit'] = (event) => {
    if (event.kind === 'run-started') leftOut.clear();
    if (event.kind === 'warning' && event.leftOut && event.host !== undefined) leftOut.add(event.host);
    context.emit(event);
  };
  const outcome = await confirmAndApply({ ...run, mayBeDown }, question, options, { ...context, emit });
  return { ...outcome, tokenFile, leftOut: [...leftOut] };
}

/** Encrypts all Secrets with a new key, or for the first time. */
export async function rotateEncryptionKeys(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  requireWholeCluster(loaded, 'all servers must have the same keys');
  const { servers } = loaded.cluster();
  const ready = (await rotatingServer(loaded, 'encryption-keys', context)).server.host;
  const statuses = await queryHosts(loaded, context, servers, (host) => ({
    status: encryptionStatus(ownServerOf(nodeViewOf(loaded, host))),
  }));
  const unconfigured = statuses.filter(
    ({ facts: { status } }) =>
      status !== undefined && ('unavailable' in status ? status.needsRestart : status.stage === ''),
  );
  // After an interruption some servers have the encryption configuration already.
  const resumes = unconfigured.length < servers.length;
  const inputs: OperationInputs = {
    rotate_on: ((resumes ? unconfigured[0]?.host : undefined) ?? ready).name,
    rotate_begins: unconfigured.length > 0,
    rotate_goes_on: resumes,
    ...approvalInputs(options),
  };
  const question =
    unconfigured.length === 0
      ? 'Encrypt all Secrets with a new key, and restart the servers?'
      : 'Begin to encrypt Secrets, and restart every server twice?';
  const playbook = { command: 'rotate', playbook: 'rotate-encryption-keys', inputs, question };
  return confirmPlaybook(loaded, playbook, options, context);
}

/** New CAs, cross-signed by the old ones. @param options.path a directory with custom CAs to use instead */
export async function rotateCa(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly path?: string },
  context: OperationContext,
): Promise<RunOutcome> {
  requireWholeCluster(loaded, 'a node that does not trust the new CAs could not reconnect');
  const { server, isLoaded } = await rotatingServer(loaded, 'ca', context);
  const { path } = options;
  const inputs: OperationInputs = {
    rotate_on: server.host.name,
    rotate_goes_on: isLoaded,
    rotate_ca_path: path === undefined ? undefined : resolve(path),
  };
  const question =
    path === undefined
      ? 'Give the cluster new CAs, signed by the old ones, and restart every node with them?'
      : `Give the cluster the CAs in ${path}, and restart every node with them?`;
  return confirmPlaybook(
    loaded,
    { command: 'rotate', playbook: 'rotate-ca', inputs, question },
    options,
    context,
  );
}

function requireWholeCluster(loaded: LoadedCluster, reason: string): void {
  refuseLimit(loaded, { operation: 'rotate', reason });
}

/** The server of an interrupted rotation, or else a ready one. @throws FleetError during another operation */
async function rotatingServer(
  loaded: LoadedCluster,
  of: RotationRecord['of'],
  context: OperationContext,
): Promise<{ readonly server: ServerState; readonly isLoaded: boolean }> {
  const { servers, identity } = await queryServers(loaded, context);
  admit(`rotate ${of}`, identity);
  const { rotation } = identity.shared.operation;
  await requireIntactMembers(loaded, context);
  const begun = servers.find(({ host, data }) => host.name === rotation?.on && data?.state === 'current');
  return {
    server: begun ?? readyServer(servers),
    isLoaded: begun !== undefined && rotation?.phase === 'loaded',
  };
}
