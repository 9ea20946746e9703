import { resolve } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { ownServerOf } from '../node/own-server.ts';
import { confirmPlaybook } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import type { RunOutcome } from '../operation/run.ts';
import { queryServers, readyServer } from '../snapshots/server-states.ts';
import { tokenFileOf } from '../snapshots/token-file.ts';
import { otherRotationUnfinished } from './error-codes.ts';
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

/** A new token for the cluster. @returns also the local file with the new token; empty if the inventory has no token to replace */
export async function rotateToken(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome & { readonly tokenFile: string }> {
  requireWholeCluster(loaded, 'a node without the new token could not start again');
  const servers = await queryServers(loaded, context);
  refuseWhile(
    'ca',
    servers.some(({ caRotation }) => caRotation === 'loaded'),
  );
  const begun = servers.find(({ rotation }) => rotation !== undefined && rotation !== 'none');
  const server = begun ?? readyServer(servers);
  const tokenFile = tokenFileOf(server, loaded);
  const inputs: OperationInputs = {
    rotate_on: server.host.name,
    rotate_goes_on: begun?.rotation === 'rotated',
    rotate_note: tokenFile,
  };
  const question = 'Give the cluster a new token, and restart every node with it?';
  const playbook = { command: 'rotate', playbook: 'rotate-token', inputs, question };
  return { ...(await confirmPlaybook(loaded, playbook, options, context)), tokenFile };
}

/** Encrypts all Secrets with a new key, or for the first time. */
export async function rotateEncryptionKeys(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  requireWholeCluster(loaded, 'all servers must have the same keys');
  const { servers } = loaded.cluster();
  const ready = readyServer(await queryServers(loaded, context)).host;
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
  const servers = await queryServers(loaded, context);
  refuseWhile(
    'token',
    servers.some(({ rotation }) => rotation !== undefined && rotation !== 'none'),
  );
  const begun = servers.find(({ caRotation }) => caRotation !== undefined && caRotation !== 'none');
  const { path } = options;
  const inputs: OperationInputs = {
    rotate_on: (begun ?? readyServer(servers)).host.name,
    rotate_goes_on: begun?.caRotation === 'loaded',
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

/** A full token contains the hash of the CA, so only one of the two may change at a time. */
function refuseWhile(other: 'ca' | 'token', isUnderWay: boolean): void {
  if (isUnderWay) throw new FleetError(otherRotationUnfinished({ other }));
}
