import { resolve } from 'node:path';
import { FleetError } from '../../core/errors.ts';
import { type OpenedFleet, openFleet } from '../../k3s/load/load-cluster.ts';
import { ownServerOf } from '../../k3s/node/own-server.ts';
import { type ClusterRun, clusterRun } from '../../k3s/operation/cluster-run.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { askHosts, asRoot } from '../../k3s/operation/query-hosts.ts';
import { driveAsking } from '../../k3s/operation/run.ts';
import { encryptionStatus } from '../../k3s/rotation/facts/encryption.ts';
import { type SeenServer, seenServers, speaker } from '../../k3s/snapshots/server-states.ts';
import { tokenNote } from '../../k3s/snapshots/token-file.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';

const subjects: Readonly<Record<string, RunCommand>> = {
  certs,
  token,
  'encryption-keys': encryptionKeys,
  ca,
};

/** Replaces certificates, authorities, token or encryption keys, in the order that keeps nodes connected. */
export const rotate: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  if (name !== 'ca' && invocation.flags.text('path') !== undefined) {
    throw new FleetError({
      code: 'FLAG_MEANINGLESS',
      message: `--path is only for fleet rotate ca`,
      fix: 'Leave it out, or run fleet rotate ca.',
      blame: 'usage',
    });
  }
  const subject = Object.hasOwn(subjects, name) ? subjects[name] : undefined;
  if (subject !== undefined) return subject(invocation);
  throw new FleetError({
    code: 'UNKNOWN_ACTION',
    message: `fleet rotate cannot rotate ${JSON.stringify(name)}`,
    fix: `It can: ${Object.keys(subjects).join(', ')}. See \`fleet help rotate\`.`,
    blame: 'usage',
  });
};

async function certs(invocation: Invocation): Promise<ExitCode> {
  const run = await clusterRun(invocation, { command: 'rotate', playbook: 'rotate-certs' });
  return driven(invocation, run, 'Give every node new certificates, one server at a time?');
}

async function token(invocation: Invocation): Promise<ExitCode> {
  const { console, settings } = invocation;
  refuseLimit(invocation, 'a node without the new token could not start again');
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWhile(
    'ca',
    servers.some(({ caRotation }) => caRotation === 'loaded'),
  );
  const begun = servers.find(({ rotation }) => rotation !== undefined && rotation !== 'none');
  const on = begun ?? speaker(servers);
  const note = tokenNote(on, opened);
  const run = await clusterRun(
    invocation,
    {
      command: 'rotate',
      playbook: 'rotate-token',
      vars: { rotate_on: on.host.name, rotate_goes_on: begun?.rotation === 'rotated', rotate_note: note },
    },
    opened,
  );
  const code = await driven(invocation, run, 'Give the cluster a new token, and restart every node with it?');
  if (code !== exit.ok || settings.check) return code;
  if (note !== '') {
    console.note(
      `The inventory still has the old token. Put the one in ${note} (only you can read it) in its place, then delete that file. Until then fleet up refuses.`,
    );
  }
  console.note(
    'Older snapshots need the old token, which the servers keep for fleet snapshot get and restore.',
  );
  return code;
}

async function encryptionKeys(invocation: Invocation): Promise<ExitCode> {
  refuseLimit(invocation, 'all servers must have the same keys');
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  const speaking = speaker(servers);
  const unready = await unreadyForEncryption(invocation, opened, servers);
  const { host } =
    unready.length === 0 || unready.length === servers.length ? speaking : (unready[0] ?? speaking);
  const run = await clusterRun(
    invocation,
    {
      command: 'rotate',
      playbook: 'rotate-encryption-keys',
      vars: {
        rotate_on: host.name,
        rotate_begins: unready.length > 0,
        // After an interruption some servers are ready, and the configuration exists.
        rotate_goes_on: unready.length < servers.length,
      },
    },
    opened,
  );
  return driven(
    invocation,
    run,
    unready.length === 0
      ? 'Encrypt all Secrets with a new key, and restart the servers?'
      : 'Begin to encrypt Secrets, and restart every server twice?',
  );
}

/** The servers without a configuration for encrypting Secrets. */
async function unreadyForEncryption(
  invocation: Invocation,
  opened: OpenedFleet,
  servers: readonly SeenServer[],
): Promise<readonly SeenServer[]> {
  const questions = servers.map((server) => ({ server, status: encryptionStatus(ownServerOf(server.node)) }));
  const answers = await askHosts(
    await accessTo(opened, invocation),
    new Map(questions.map(({ server, status }) => [server.host.name, [status]])),
    asRoot,
  );
  return questions.flatMap(({ server, status }) => {
    const told = answers.find(({ host }) => host === server.host.name)?.of(status);
    if (told === undefined) return [];
    return ('unavailable' in told ? told.needsRestart : told.stage === '') ? [server] : [];
  });
}

async function ca(invocation: Invocation): Promise<ExitCode> {
  const { console, settings } = invocation;
  refuseLimit(invocation, 'a node that does not know the new authorities could not come back');
  const opened = await openFleet(invocation, { needsCluster: true });
  const servers = await seenServers(invocation, opened);
  refuseWhile(
    'token',
    servers.some(({ rotation }) => rotation !== undefined && rotation !== 'none'),
  );
  const begun = servers.find(({ caRotation }) => caRotation !== undefined && caRotation !== 'none');
  const { host } = begun ?? speaker(servers);
  const path = invocation.flags.text('path');
  const run = await clusterRun(
    invocation,
    {
      command: 'rotate',
      playbook: 'rotate-ca',
      vars: {
        rotate_on: host.name,
        rotate_goes_on: begun?.caRotation === 'loaded',
        ...(path === undefined ? {} : { rotate_ca_path: resolve(path) }),
      },
    },
    opened,
  );
  const code = await driven(
    invocation,
    run,
    path === undefined
      ? 'Give the cluster new authorities, signed by the old ones, and restart every node with them?'
      : `Give the cluster the authorities of ${path}, and restart every node with them?`,
  );
  if (code !== exit.ok || settings.check) return code;
  console.note(
    path === undefined
      ? 'Other copies of the kubeconfig work until the old authorities expire. Replace copies of the full token (K10…) by the new one in server/token.'
      : 'Kubeconfigs and full tokens (K10…) elsewhere go on working where the root is the same as before.',
  );
  return code;
}

function driven(invocation: Invocation, run: ClusterRun, question: string): Promise<ExitCode> {
  return driveAsking(invocation, run, question);
}

/** A full token contains the hash of the CA, so only one of the two may change at a time. */
function refuseWhile(other: 'ca' | 'token', isUnderWay: boolean): void {
  if (!isUnderWay) return;
  throw new FleetError({
    code: 'ROTATION_UNDER_WAY',
    message: `fleet rotate ${other} was interrupted, and not every node has the new ${other === 'ca' ? 'authorities' : 'token'}`,
    fix: `Finish it first: fleet rotate ${other}.`,
  });
}

function refuseLimit({ settings }: Invocation, because: string): void {
  if (settings.limit === undefined) return;
  throw new FleetError({
    code: 'LIMIT_MEANINGLESS',
    message: `this needs the whole cluster: ${because}`,
    fix: 'Leave out --limit.',
    blame: 'usage',
  });
}
