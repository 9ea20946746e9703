import { pullDialTimeoutMs, toleratedByPull } from '../../airgap/inventory-needs.ts';
import { unpackBundle } from '../../airgap/pack.ts';
import { packVerified } from '../../airgap/pack-verified.ts';
import { pruneBundle } from '../../airgap/prune.ts';
import { defaultFolder, type PullOptions, pullAirgap } from '../../airgap/pull-airgap.ts';
import { verifyFolder } from '../../airgap/verify.ts';
import { usageError } from '../../core/errors.ts';
import { count, formatBytes } from '../../core/wording.ts';
import { commaParts } from '../../core/words.ts';
import { airgapFolder } from '../../k3s/facts/airgap-folder.ts';
import { bundleOf } from '../../k3s/facts/airgap-inspection.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { withConnection } from '../../k3s/operation/loaded-cluster.ts';
import type { Cell } from '../../ui/table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { flagValueMalformed } from '../error-codes.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { flagGroups, flagKey, flagName } from '../flags.ts';
import { inventoryOptions, noticeContext } from '../options.ts';
import { stageViewFor } from '../renderer-for.ts';
import { actionNamed } from '../unknown-command.ts';
import { airgapFlagNeedsInventory, archiveNotNamed, jobsMalformed } from './error-codes.ts';

const actions: Readonly<Record<string, RunCommand>> = { pull, verify, ls, prune, pack, unpack };

export const airgap: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  const action = actionNamed('airgap', actions, name);
  if (name !== 'pull' || invocation.typed.inventory === undefined) refuseInventoryFlags(invocation);
  return action(invocation);
};

/** @throws FleetError for flags that apply only with an inventory */
function refuseInventoryFlags({ typed }: Invocation): void {
  const flags = [...flagGroups.inventory, ...flagGroups.connection];
  const meaningless = flags.find((flag) => typed[flagKey(flag)] !== undefined);
  if (meaningless === undefined) return;
  throw usageError(airgapFlagNeedsInventory({ flag: `--${flagName(meaningless)}` }));
}

async function pull(invocation: Invocation): Promise<ExitCode> {
  const { flags, settings, console, typed } = invocation;
  const concurrency = Number(flags.text('jobs') ?? 4);
  if (!Number.isInteger(concurrency) || concurrency < 1) throw usageError(jobsMalformed());
  const context = noticeContext(invocation);
  const connection = { dialTimeoutMs: settings.timeoutMs ?? pullDialTimeoutMs };
  // Only an explicit -i counts: FLEET_INVENTORY and ansible.cfg must not change what is downloaded.
  const loaded =
    typed.inventory === undefined
      ? undefined
      : await loadCluster(withConnection(inventoryOptions(invocation), connection), context, {
          tolerates: toleratedByPull,
        });
  const options: PullOptions = {
    folder: flags.text('out') ?? invocation.arguments[1],
    versions: flags.list('version').flatMap(commaParts),
    upgradePath: flags.has('upgradePath'),
    architectures: flags.list('arch').flatMap(commaParts),
    artifactUrl: flags.text('artifactUrl'),
    channelsUrl: flags.text('channelsUrl'),
    installScript: flags.text('installScript'),
    caFile: flags.text('caFile'),
    images: flags.list('images').flatMap(commaParts),
    registriesFile: flags.text('registries'),
    charts: flags.list('chart'),
    manifests: flags.list('manifest'),
    selinux: flags.list('selinux').flatMap(commaParts),
    selinuxUrl: flags.text('selinuxUrl'),
    rpmRepositories: flags.list('rpmRepo'),
    rpmKeys: flags.list('rpmKey'),
    fleetFiles: flags.list('fleet'),
    concurrency,
    signKeyFile: flags.text('signKey'),
  };
  const view = await stageViewFor(settings, console);
  const { folder, bundle, notices } = await view.downloads((onProgress) =>
    pullAirgap(loaded, { ...options, onProgress }, context),
  );
  const bytes = bundle.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (settings.output === 'json') console.json(bundle);
  else
    console.result(
      `${folder} holds ${bundle.versions.join(', ')} for ${bundle.architectures.join(', ')}: ${count(bundle.files.length, 'file')}, ${formatBytes(bytes)}`,
    );
  for (const notice of notices) context.emit(notice);
  return exit.ok;
}

async function verify({
  arguments: [, path = defaultFolder],
  flags,
  settings,
  console,
}: Invocation): Promise<ExitCode> {
  const verdict = await verifyFolder(path, flags.text('verifyKey'));
  if (settings.output === 'json') console.json(verdict);
  else {
    const paint = {
      right: 'green',
      missing: 'red',
      damaged: 'red',
      outdated: 'red',
      unlisted: 'yellow',
    } as const;
    const rows = verdict.files.map(({ path: name, state, because }): (string | Cell)[] => [
      name,
      { text: state, paint: paint[state] },
      because,
    ]);
    console.table({ head: ['FILE', 'STATE', 'REASON'], rows });
    if (verdict.signature !== undefined) console.result(`signature: ${verdict.signature}`);
  }
  if (verdict.isRight) return exit.ok;
  const areFilesRight = verdict.files.every(({ state }) => state === 'right');
  console.note(
    areFilesRight
      ? `The files of ${path} are intact, but the file list is not signed by that key. Every pull removes the signature, so pass --sign-key to the last one.`
      : verdict.kind === 'made by hand'
        ? `${path} failed verification. Replace the damaged files, or move them out of the directory.`
        : `${path} failed verification. To repair it, repeat the same fleet airgap pull: it downloads only missing or damaged files.`,
  );
  return exit.failed;
}

async function ls({ arguments: [, path = defaultFolder], settings, console }: Invocation): Promise<ExitCode> {
  const bundle = await bundleOf(path);
  const files = await airgapFolder(path).read();
  if (settings.output === 'json') {
    const listed = files.map(({ name, sizeBytes }) => ({ path: name, sizeBytes }));
    console.json(bundle ?? { files: listed });
    return exit.ok;
  }
  const entries = new Map(bundle?.files.map((file) => [file.path, file]));
  const rows = files.map(({ name, sizeBytes }) => {
    const entry = entries.get(name);
    const of = entry?.version ?? entry?.image ?? entry?.system ?? entry?.platform ?? '';
    return [name, entry?.kind ?? '', of, entry?.arch ?? '', formatBytes(sizeBytes)];
  });
  console.table({ head: ['FILE', 'KIND', 'FOR', 'ARCH', 'SIZE'], rows });
  return exit.ok;
}

async function prune({
  arguments: [, path = defaultFolder],
  flags,
  settings,
  console,
}: Invocation): Promise<ExitCode> {
  const gone = await pruneBundle(path, Number(flags.text('keep') ?? 1));
  if (settings.output === 'json') console.json({ removed: gone });
  else if (gone.length === 0) console.result(`nothing to remove from ${path}`);
  else console.result(`removed from ${path}: ${gone.join(', ')}`);
  return exit.ok;
}

async function pack({
  arguments: [, path = defaultFolder],
  flags,
  settings,
  console,
}: Invocation): Promise<ExitCode> {
  const out = flags.text('out') ?? `${path.replace(/\/+$/, '')}.tar`;
  const written = await packVerified(path, out, sizeOf(flags.text('split')));
  if (settings.output === 'json') console.json({ written });
  else console.result(written.join('\n'));
  return exit.ok;
}

async function unpack({ arguments: [, path], flags, settings, console }: Invocation): Promise<ExitCode> {
  if (path === undefined) throw usageError(archiveNotNamed());
  const folder = flags.text('out') ?? defaultFolder;
  await unpackBundle(path, folder);
  const verdict = await verifyFolder(folder);
  if (settings.output === 'json') console.json({ folder, ...verdict });
  else console.result(`${folder} ${verdict.isRight ? 'is intact' : 'failed verification'}`);
  return verdict.isRight ? exit.ok : exit.failed;
}

/** `3900M`, `4G`, `500k` or bytes. */
function sizeOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const [, amount, unit = ''] = /^(\d+)([kmg]?)$/.exec(text.toLowerCase()) ?? [];
  const size = Number(amount) * 1000 ** ['', 'k', 'm', 'g'].indexOf(unit);
  if (size >= 1) return size;
  throw usageError(flagValueMalformed({ name: 'split', value: text }));
}
