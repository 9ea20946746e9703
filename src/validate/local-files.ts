import { existsSync } from 'node:fs';
import { isAbsolute, join, resolve, sep } from 'node:path';
import { candidatesFor } from '../ansible/facts/control-file.ts';
import type { Confinement } from '../ansible/inventory/confinement.ts';
import { sopsNotRun } from '../ansible/inventory/error-codes.ts';
import type { LoadedFleet } from '../ansible/inventory/loaded-fleet.ts';
import { isVaultText } from '../ansible/inventory/vault.ts';
import { FleetError, usageError } from '../core/errors.ts';
import { expandHome } from '../core/local-system.ts';
import { ifReadable } from '../core/or-else.ts';
import { whyFailed } from '../core/system-failure.ts';
import type { Host } from '../engine/fleet.ts';
import { SettingValues } from '../engine/hosts/setting-values.ts';
import { type HostView, viewOf } from '../engine/step.ts';
import { checkChartFile } from '../k3s/charts/chart-check.ts';
import { chartFileCandidates, pathsOf } from '../k3s/charts/chart-files.ts';
import { installScript } from '../k3s/facts/install-script.ts';
import type { Cluster } from '../k3s/inventory/cluster.ts';
import { SharedFindings } from '../k3s/inventory/shared-findings.ts';
import { chartsOf } from '../k3s/inventory/techno-tim/merged-charts.ts';
import { settingOf } from '../k3s/inventory/variables.ts';
import {
  airgapManifests,
  localManifests,
  manifestCandidates,
  manifestErrors,
} from '../k3s/manifests/facts/local-manifests.ts';
import type { Decrypt } from '../k3s/operation/loaded-cluster.ts';
import { readCustomCas } from '../k3s/rotation/facts/custom-cas.ts';
import { parseVersion } from '../k3s/rules/version.ts';
import { airgapErrors } from './airgap-files.ts';
import { localFileAbsent, localFileOutside, localFileUnreadable } from './error-codes.ts';

/** A file or directory on the control node that a variable names. */
interface LocalFile {
  readonly variable: string;
  readonly named: string;
  /** The paths that a run tries, in order. */
  readonly candidates: readonly string[];
  /** Another value on which `check` depends. */
  readonly variant?: string;
  /** Reads it as a run does. @throws FleetError */
  readonly check: () => Promise<readonly FleetError[]>;
  /** The file is usually not committed, so a missing one is only a warning. */
  readonly mayBeAbsent?: boolean;
}

/**
 * Opens the files of this machine that a run would read for the clusters.
 * @param confinement with `--no-programs`: files outside of the project are reported as FILE_OUTSIDE, and not touched
 */
export async function checkLocalFiles(
  fleet: LoadedFleet,
  clusters: readonly Cluster[],
  { confinement, decrypt }: { readonly confinement: Confinement | undefined; readonly decrypt: Decrypt },
): Promise<SharedFindings> {
  const findings = new SharedFindings();
  const checked = new Set<string>();
  const searchPath = [join(fleet.playbookFolder, 'files'), fleet.playbookFolder];
  const decryptFile = confinement === undefined ? decrypt : withoutSops(decrypt);
  for (const { nodes, servers } of clusters) {
    for (const host of nodes) {
      const view = { ...viewOf(host, fleet), searchPath, decrypt: decryptFile };
      const files = [
        ...filesOfNode(host, view, confinement !== undefined),
        ...(servers.includes(host) ? filesOfServer(host, view, confinement !== undefined) : []),
        ...(host === servers[0] ? filesOfCharts(host, view) : []),
      ];
      for (const file of files) {
        const key = JSON.stringify([file.variable, file.candidates, file.variant]);
        if (checked.has(key)) continue;
        checked.add(key);
        const where = host.vars.where(file.variable);
        for (const error of await errorsOf(file, confinement))
          findings.report(
            error.code === 'FILE_ABSENT' ? 'warning' : 'error',
            error.within({ host: host.name, where }),
          );
      }
    }
  }
  return findings;
}

function withoutSops(decrypt: Decrypt): Decrypt {
  return (ciphertext, where) => {
    if (where === undefined || isVaultText(ciphertext)) return decrypt(ciphertext, where);
    throw usageError({ ...sopsNotRun({ path: where.file }), where });
  };
}

async function errorsOf(
  file: LocalFile,
  confinement: Confinement | undefined,
): Promise<readonly FleetError[]> {
  const { variable, named, candidates, check, mayBeAbsent } = file;
  try {
    if (confinement?.leadsOutside(candidates) === true)
      throw usageError(localFileOutside({ variable, path: named }));
    if (mayBeAbsent && !candidates.some((path) => existsSync(path)))
      throw usageError(localFileAbsent({ variable, path: named }));
    return await check();
  } catch (error) {
    if (error instanceof FleetError) return [usageError(error.toFault())];
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    return [usageError(localFileUnreadable({ variable, path: named, reason: whyFailed(error) }))];
  }
}

function filesOfNode(host: Host, view: HostView, isConfined: boolean): readonly LocalFile[] {
  const files: LocalFile[] = [];
  const script = ifReadable(() => settingOf(host, 'k3s_install_script'));
  if (script !== undefined && !/^https?:/.test(script)) {
    const sha256 = ifReadable(() => settingOf(host, 'k3s_install_sha256'));
    const { read } = installScript({ from: script, ...(sha256 === undefined ? {} : { sha256 }) });
    files.push({
      variable: 'k3s_install_script',
      named: script,
      candidates: [isAbsolute(script) ? script : `${process.cwd()}${sep}${script}`],
      check: noErrors(read),
    });
  }
  const airgap = ifReadable(() => settingOf(host, 'airgap_dir'));
  const release = parseVersion(ifReadable(() => settingOf(host, 'k3s_version')) ?? '')?.text;
  if (airgap !== undefined)
    files.push({
      variable: 'airgap_dir',
      variant: release,
      named: airgap,
      candidates: [resolve(airgap)],
      check: async () => [
        ...(await airgapManifests(airgap, view).read()).flatMap(manifestErrors),
        ...(await airgapErrors(airgap, release, isConfined)),
      ],
      mayBeAbsent: true,
    });
  // With --no-programs, as in a pull request check, SSH keys are not available.
  for (const variable of isConfined ? [] : ['ansible_ssh_private_key_file', 'ansible_private_key_file']) {
    const key = ifReadable(() => new SettingValues(host).text(variable));
    // ssh fills in tokens such as %h.
    if (key === undefined || /[%$]/.test(key)) continue;
    files.push({
      variable,
      named: key,
      candidates: [resolve(expandHome(key))],
      check: async () => [],
      mayBeAbsent: true,
    });
  }
  return files;
}

function filesOfServer(host: Host, view: HostView, isConfined: boolean): readonly LocalFile[] {
  const manifests = (ifReadable(() => settingOf(host, 'extra_manifests')) ?? []).map(
    (named): LocalFile => ({
      variable: 'extra_manifests',
      named,
      candidates: manifestCandidates(named, view),
      check: async () => (await localManifests([named], view).read()).flatMap(manifestErrors),
    }),
  );
  const caDir = ifReadable(() => settingOf(host, 'ca_dir'));
  if (caDir === undefined) return manifests;
  const candidates = candidatesFor(caDir, view.searchPath, 'files');
  return [
    ...manifests,
    {
      variable: 'ca_dir',
      named: caDir,
      candidates,
      check: noErrors(readCustomCas(candidates).read),
      mayBeAbsent: isConfined,
    },
  ];
}

function filesOfCharts(host: Host, view: HostView): readonly LocalFile[] {
  const charts = (ifReadable(() => chartsOf(host)) ?? []).filter(({ state }) => state === 'present');
  return charts.flatMap((chart) =>
    pathsOf(chart).map((named) => ({
      variable: 'charts',
      named,
      candidates: chartFileCandidates(named, view),
      check: noErrors(() => checkChartFile(named, chart, view)),
    })),
  );
}

/** Adapts a reader that throws its error instead of returning it. */
function noErrors(read: () => Promise<unknown>): LocalFile['check'] {
  return () => read().then(() => []);
}
