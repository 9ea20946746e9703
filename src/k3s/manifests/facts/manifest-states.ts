import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { ApiFact, Fact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, secondsOf } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { addonPath } from '../../addons/facts/owned-objects.ts';
import { addonOf, isManifest, packagedFiles } from '../../rules/addons.ts';

/** A file in `server/manifests`, and its state in k3s' deploy controller. */
export interface ManifestState {
  /** The file name. */
  readonly name: string;
  readonly state: 'applied' | 'pending' | 'failed';
  /** k3s' own reason for a failure; empty otherwise. */
  readonly reason: string;
}

export type ManifestStates =
  | { readonly manifests: readonly ManifestState[] }
  | { readonly unavailable: string };

/** k3s reads the directory every 15 s, and logs a failure again each time. An older log line is about a failure that has ended. */
const recentS = 40;
/** A file that k3s has neither applied nor refused within this time will not be applied. */
const overdueS = 120;

/**
 * The manifests of a server, except those of k3s itself and skipped ones. k3s writes a file's checksum to its Addon once all objects are
 * applied. The reason for a failure comes from the log, and from events only if the log has none: Kubernetes throttles the events of an
 * object that fails for some minutes. Without manifests the API is not queried.
 * @param directory `server/manifests`
 * @see https://github.com/k3s-io/k3s/blob/master/pkg/deploy/controller.go
 */
export function manifestStates(directory: string): ApiFact<ManifestStates> {
  return {
    key: `kubernetes:manifest-states:${directory}`,
    read: async (api, onHost) => {
      const disk = await onHost(manifestsOnDisk(directory));
      if (disk.files.length === 0) return { manifests: [] };
      const checksums = await addonChecksums(api);
      const manifests = statesOf(disk, checksums, []);
      // No event overrules that, and a list of events is read from the datastore.
      if (manifests.every(({ state }) => state === 'applied')) return { manifests };
      const path = apiPath('v1', 'events', {
        namespace: 'kube-system',
        fieldSelector: 'involvedObject.kind=Addon',
      });
      return { manifests: statesOf(disk, checksums, await api.list({ path, pick: attemptOf })) };
    },
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** One attempt of k3s to apply a file. Times are in seconds since 1970, by the server's clock. */
interface Attempt {
  readonly atS: number;
  /** `undefined` after a success. */
  readonly failure: string | undefined;
}

type AddonEvent = Attempt & { readonly addon: string };

interface ManifestsOnDisk {
  readonly nowS: number;
  readonly files: readonly {
    readonly name: string;
    readonly sha256: string;
    readonly modifiedS: number;
    readonly logged: ReturnType<typeof loggedFailure>;
  }[];
}

function manifestsOnDisk(directory: string): Fact<ManifestsOnDisk> {
  return {
    key: `kubernetes:manifests-on-disk:${directory}`,
    sh: sh`found=
for path in ${directory}/*; do
  name=\${path##*/}
  case ${` ${packagedFiles.join(' ')} `} in *" $name "*) continue ;; esac
  [ -f "$path" ] && [ ! -e "$path.skip" ] || continue
  sum=$(sha256sum < "$path"); found=yes
  printf 'file %s\\t%s\\t%s\\n' "$name" "\${sum%% *}" "$(stat -L -c %Y "$path")"
done
[ -n "$found" ] || exit 0
now=$(date +%s); echo "now $now"
{ if [ -d /run/systemd/system ]; then journalctl -u k3s.service --since "@$((now - ${recentS}))" -o cat --no-pager; else tail -n 2000 /var/log/k3s.log; fi; } 2> /dev/null |
  grep -F -e 'Failed to process config' -e AppliedManifest | tail -n 100 | sed 's/^/log /'`,
    parse: ({ stdout }) => ({
      nowS: Number(linesOf(stdout, 'now')[0]),
      files: linesOf(stdout, 'file')
        .map((line) => line.split('\t'))
        .filter(([name = '']) => isManifest(name))
        .map(([name = '', sha256 = '', modified]) => ({
          name,
          sha256,
          modifiedS: Number(modified),
          logged: loggedFailure(linesOf(stdout, 'log'), `${directory}/${name}`),
        })),
    }),
    volatile: true,
  };
}

/** By Addon: the checksum of the file that k3s has last applied in full. */
export async function addonChecksums(api: Api): Promise<ReadonlyMap<string, string | undefined>> {
  return new Map(await api.list({ path: addonPath(), pick: checksumOf }));
}

function checksumOf({
  metadata,
  spec,
}: ApiObject<{ checksum?: string }>): readonly [string, string | undefined] {
  return [metadata.name, spec?.checksum];
}

function statesOf(
  { nowS, files }: ManifestsOnDisk,
  checksums: ReadonlyMap<string, string | undefined>,
  events: readonly AddonEvent[],
): readonly ManifestState[] {
  return files.map(({ name, sha256, modifiedS, logged }): ManifestState => {
    const event = lastEvent(events, addonOf(name));
    const isCurrent = logged !== undefined && logged.atS > modifiedS && nowS - logged.atS <= recentS;
    const failed = (reason: string): ManifestState => ({
      name,
      state: 'failed',
      reason: withoutContent(reason),
    });
    // After a start k3s applies unchanged files again, which can fail too.
    if (checksums.get(addonOf(name)) === sha256) {
      const isRepaired = event?.failure === undefined && (event?.atS ?? 0) >= (logged?.atS ?? 0);
      return isCurrent && !isRepaired ? failed(logged.failure) : { name, state: 'applied', reason: '' };
    }
    if (isCurrent) return failed(logged.failure);
    if (event?.failure !== undefined && event.atS > modifiedS) return failed(event.failure);
    return nowS - modifiedS > overdueS
      ? failed('the checksum of its Addon differs from the file, and k3s reports no error')
      : { name, state: 'pending', reason: '' };
  });
}

/** The last attempt in the log, if it failed. One line has the errors of all files. */
function loggedFailure(
  log: readonly string[],
  path: string,
): (Attempt & { readonly failure: string }) | undefined {
  const prefix = `failed to process ${path}: `;
  const line = log.findLast(
    (one) => one.includes(prefix) || one.includes(`Applied manifest at \\"${path}\\"`),
  );
  const [, time, quoted] = /time="([^"]+)".*? msg=("(?:[^"\\]|\\.)*")/.exec(line ?? '') ?? [];
  const [, rest] = unquoted(quoted ?? '""').split(prefix);
  const [failure] = rest?.split(/(?:\n|, )failed to (?:process|delete) \//) ?? [];
  return failure === undefined ? undefined : { atS: secondsOf(time) ?? 0, failure };
}

/** Go's quoting has more escapes than JSON. */
function unquoted(text: string): string {
  return text
    .slice(1, -1)
    .replace(/\\(["\\nt])/g, (_all, letter: string) => ({ n: '\n', t: ' ' })[letter] ?? letter);
}

interface EventObject {
  readonly involvedObject: { readonly name?: string };
  readonly reason?: string;
  readonly lastTimestamp?: string | null;
  readonly message?: string;
}

function attemptOf({
  involvedObject,
  reason = '',
  lastTimestamp,
  message = '',
}: EventObject): AddonEvent | undefined {
  if (!/^AppliedManifest$|Failed$/.test(reason)) return undefined;
  return {
    addon: involvedObject.name ?? '',
    atS: secondsOf(lastTimestamp) ?? 0,
    failure:
      reason === 'AppliedManifest'
        ? undefined
        : message.replace(/\n.*/s, '').replace(/^.*? at ".*?" failed: /, ''),
  };
}

function lastEvent(events: readonly AddonEvent[], name: string): Attempt | undefined {
  return events
    .filter(({ addon }) => addon === name)
    .sort(
      (one, other) =>
        one.atS - other.atS || Number(one.failure === undefined) - Number(other.failure === undefined),
    )
    .at(-1);
}

/** Kubernetes quotes a whole document that has no kind, and it may be a Secret. */
function withoutContent(reason: string): string {
  return reason.replace(/( is missing) in '.*/s, '$1');
}
