import { posix } from 'node:path';
import { PassThrough } from 'node:stream';
import { curlQuote } from '../../ansible/steps/download.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { writeChunk } from '../../core/write-chunk.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import type { Answer } from '../../ssh/connection.ts';
import { k3sSetting, writtenSettings } from '../node-view/written-settings.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { isSet } from '../rules/effective-setting.ts';
import { objectStoreOf, presignedUrl, settingsSecretOf } from '../rules/object-store.ts';
import type { ObjectStore } from '../rules/object-store-place.ts';
import { objectStoreUnreadable, snapshotNotFound } from './error-codes.ts';
import { s3Secret } from './facts/s3-secret.ts';
import type { StoredSnapshot } from './facts/snapshots.ts';
import type { ServerState } from './server-states.ts';
import { serversWith } from './server-states.ts';

/** Where a snapshot is read from, on a server. */
export interface SnapshotSource {
  /** For messages. */
  readonly what: string;
  /** Prints the snapshot. */
  readonly read: ShellScript;
  /** Prints its sha256, if that is known without reading the snapshot. */
  readonly sum: ShellScript | undefined;
  /** Its size in bytes; 0 if unknown. */
  readonly sizeBytes: number;
}

/** The deadline for the transfer of a snapshot. */
export const fetchDeadlineMs = 2 * 60 * 60 * 1000;

/** Streams the output of a script to the control node, no faster than `consume` reads it. */
export function readSource<Result>(
  session: Pick<HostSession, 'runBeside'>,
  { read, deadlineMs = fetchDeadlineMs }: { readonly read: ShellScript; readonly deadlineMs?: number },
  consume: (chunks: AsyncIterable<Buffer>) => Promise<Result>,
): Promise<[Answer, Result]> {
  const received = new PassThrough();
  return Promise.all([
    session
      .runBeside(read, { deadlineMs, onStdout: (chunk) => writeChunk(received, chunk) })
      .finally(() => received.end()),
    // Otherwise nobody would take the rest of the output, nor the error of a chunk that comes after its end.
    consume(received).finally(() => received.destroy()),
  ]);
}

/** How long the signed URL of an object is valid. */
const presignedS = 600;

/**
 * Prefers a server's disk to the object store, because it needs no other machine.
 * @throws FleetError SNAPSHOT_UNKNOWN or OBJECT_STORE_UNKNOWN
 */
export async function sourceOf(
  loaded: LoadedCluster,
  servers: readonly ServerState[],
  name: string,
  context: OperationContext,
): Promise<{ readonly holder: ServerState; readonly at: Date; readonly from: SnapshotSource }> {
  const keeper = servers.find((server) => server.stored.some((one) => one.name === name));
  const [holder] = serversWith(servers, name);
  const stored = keeper?.stored.find((one) => one.name === name);
  if (keeper !== undefined && stored !== undefined && holder === undefined) {
    const store = await storeOf(loaded, keeper, stored, context);
    const environment = proxySettings(store, writtenSettings(keeper.node).env);
    return { holder: keeper, at: stored.at, from: storedSource(store, stored, environment) };
  }

  const file = holder?.snapshots?.files.find((one) => one.name === name);
  if (holder?.snapshots === undefined || file === undefined) throw usageError(snapshotNotFound({ name }));
  const path = posix.join(holder.snapshots.folder, name);
  const from = {
    what: path,
    read: sh`cat -- ${path}`,
    sum: sh`sha256sum -- ${path}`,
    sizeBytes: file.sizeBytes,
  };
  return { holder, at: file.at, from };
}

/** The object that k3s reads in a restore, during which it has no API and no records. */
export function sourceInStore(
  loaded: LoadedCluster,
  { node }: ServerState,
  name: string,
): SnapshotSource | { readonly unreadable: string } {
  const store = objectStoreOf(storeSettings(node));
  if ('because' in store) return { unreadable: store.because };
  const unreadable = whyUnreadable(store);
  if (unreadable !== undefined) return { unreadable };
  loaded.options.redactor.add(new Secret(store.secretKey));
  return storedSource(
    store,
    { name, location: name, sizeBytes: 0 },
    proxySettings(store, writtenSettings(node).env),
  );
}

/** An empty region differs from an unset one. */
function storeSettings(node: ServerState['node']): (name: string) => string | undefined {
  return (name) =>
    k3sSetting(node, name) ??
    (name === 'etcd-s3-region' && isSet(name, writtenSettings(node)) ? '' : undefined);
}

/** The object store of the inventory, or of the Secret that it names. @throws FleetError OBJECT_STORE_UNKNOWN */
async function storeOf(
  loaded: LoadedCluster,
  { host, node }: ServerState,
  { location }: StoredSnapshot,
  context: OperationContext,
): Promise<ObjectStore> {
  const inInventory = storeSettings(node);
  const secret = settingsSecretOf(inInventory);
  let settings = inInventory;
  if (secret !== undefined) {
    const [server] = await queryHosts(loaded, context, [host], () => ({ values: s3Secret(secret) }));
    settings = (name) => server?.facts.values?.get(name)?.reveal();
  }
  const store = objectStoreOf(settings);
  if ('because' in store) throw new FleetError(objectStoreUnreadable({ location, reason: store.because }));
  const reason = whyUnreadable(store);
  if (reason !== undefined) throw new FleetError(objectStoreUnreadable({ location, reason }));
  loaded.options.redactor.add(new Secret(store.secretKey));
  return store;
}

function whyUnreadable({ endpoint, endpointCa = '/' }: ObjectStore): string | undefined {
  if (!endpointCa.startsWith('/')) return 'etcd-s3-endpoint-ca is not a file on the server';
  return endpoint.startsWith('s3express-') ? 'S3 Express needs a session for every download' : undefined;
}

/**
 * The proxy that k3s uses for the store: etcd-s3-proxy, else the proxy variables of the service. Without either, the login environment
 * applies.
 */
function proxySettings({ proxy }: ObjectStore, service: ReadonlyMap<string, string>): ShellScript {
  const names = ['http_proxy', 'https_proxy', 'no_proxy'];
  const ofService = names.map((name) => service.get(name.toUpperCase()) || service.get(name) || '');
  const values = proxy === undefined ? ofService : proxy === 'none' ? ['', '', ''] : [proxy, proxy, ''];
  if (proxy === undefined && ofService.every((value) => value === '')) return sh``;
  const [http = '', https = '', spared = ''] = values;
  return sh`unset HTTPS_PROXY NO_PROXY ALL_PROXY all_proxy
export http_proxy=${http} https_proxy=${https} no_proxy=${spared}
`;
}

/**
 * A server downloads it through a signed URL, because that server has written to the object store and so can reach it. The keys stay
 * on this machine, and the URL does not appear among arguments.
 */
function storedSource(
  store: ObjectStore,
  { name, location, sizeBytes }: Omit<StoredSnapshot, 'at'>,
  environment: ShellScript,
): SnapshotSource {
  const bucket = `s3://${store.bucket}/`;
  // Prefer the location that k3s recorded, because etcd-s3-folder may have changed since.
  const url = location.startsWith(bucket)
    ? presignedUrl({ ...store, folder: '' }, location.slice(bucket.length), new Date(), presignedS)
    : presignedUrl(store, name, new Date(), presignedS);
  const options = [
    `url = ${curlQuote(url)}`,
    ...(store.endpointCa === undefined ? [] : [`cacert = ${curlQuote(store.endpointCa)}`]),
    ...(store.skipVerify ? ['insecure'] : []),
  ].join('\n');
  const trust = [
    ...(store.endpointCa === undefined ? [] : [`--ca-certificate=${store.endpointCa}`]),
    ...(store.skipVerify ? ['--no-check-certificate'] : []),
  ];
  return {
    what: location,
    sizeBytes,
    sum: undefined,
    // Exit code 22 is an HTTP error; a second request fetches its body.
    read: sh`${environment}if command -v curl > /dev/null; then
printf '%s\n' ${options} | curl -sSf -K - || { c=$?
[ $c != 22 ] || printf '%s\n' ${options} | curl -sS -K - | head -c 2000 >&2
exit $c; }
elif command -v wget > /dev/null; then printf '%s\n' ${url} | wget -q ${trust} -i - -O -
else echo 'neither curl nor wget is there' >&2; exit 1; fi`,
  };
}
