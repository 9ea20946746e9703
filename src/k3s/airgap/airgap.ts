import { basename } from 'node:path';
import { fileDigests } from '../../ansible/facts/file-digests.ts';
import { hostFacts } from '../../ansible/facts/host.ts';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { quote } from '../../core/shell.ts';
import { ask, askControl, askEach } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { askDisk, withDiskPressure } from '../disk/disk-pressure.ts';
import { upgradeSnapshotNeeds } from '../disk/snapshot-space.ts';
import { binaryNeeds, fileNeeds, releaseNeeds, whyNoSpace } from '../disk/space.ts';
import { baseName, ignoredImagesIn, manifestsIn } from '../facts/airgap-folder.ts';
import { installedBinary } from '../facts/binary.ts';
import { archivesSinceBackup } from '../facts/images.ts';
import { playbookServices } from '../facts/techno-tim-services.ts';
import { selinuxPolicy } from '../host/facts/selinux-policy.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import { isOfTechnoTim } from '../inventory/techno-tim/values.ts';
import { whyNotManifests } from '../manifests/manifests.ts';
import { isRelease } from '../node/binary.ts';
import { laterReleases } from '../node/coming-releases.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { archOf, parseVersion } from '../rules/version.ts';
import { archiveWarnings, nodeArchives, whyNotArchives } from './archive-checks.ts';
import { chartsFolderOf } from './charts.ts';
import { airgapGaps, needsOfCluster, withoutServed } from './cluster-needs.ts';
import {
  airgapDirInsufficient,
  airgapDirLacksLaterVersion,
  imagesAlwaysPulled,
  imagesPossiblyMissing,
} from './error-codes.ts';
import { archiveContents } from './facts/archived-images.ts';
import { importedFormats } from './folder-problems.ts';
import {
  type AirgapSituation,
  airgapProblems,
  airgapQueries,
  bytesForImages,
  completingPull,
  hasOtherVersion,
  imagesFolderOf,
  lacksVersion,
} from './needs.ts';

const args = argumentsOf([], {
  allow_reboot: flag('Whether a node may be rebooted if it needs that. Default false.'),
});

/** Checks everything first, so that no run starts that cannot finish. */
export const k3sAirgapStep = k3sStep({
  name: 'k3s_airgap',
  k3s: { report: { errorsFrom: 'version' } },
  summary:
    'airgap_dir contains everything that this node needs, undamaged and for the right version, including the images that charts and manifests use, and the node has enough space. Checked before anything is sent.',
  readsOnly: true,
  args,
  examples: ['- k3s_airgap:\n'],
  look(_args, host) {
    const node = k3sNode(host);
    const { airgapDir, k3sVersion } = node.settings;
    const hasLater = laterReleases(host, parseVersion(k3sVersion)).length > 0;
    return {
      ...airgapQueries(node),
      ...(hasLater ? { contents: askControl(archiveContents(airgapDir)) } : {}),
      sinceBackup: ask(archivesSinceBackup(imagesFolderOf(node))),
      charts: ask(fileDigests(chartsFolderOf(host))),
      ...askDisk(node),
      selinux: ask(selinuxPolicy),
      facts: ask(hostFacts),
      needs: askControl(needsOfCluster(node, host)),
      // In a running cluster, nodes may already have the images of manifests.
      servers: askEach(node.servers, installedBinary),
      served: askEach(isOfTechnoTim(host.vars) ? node.servers : [], playbookServices),
    };
  },
  plan(observed, args, host) {
    const node = k3sNode(host);
    const { airgapDir } = node.settings;
    if (airgapDir === undefined) return unchanged('airgap_dir is not set');
    const arch = archOf(observed.installed.machine);
    if (arch === undefined) {
      return refuse(
        `k3s is not published for ${observed.installed.machine}`,
        'Use an x86_64, aarch64 or armv7 host.',
      );
    }
    const manifests = [
      ...node.settings.extraManifests.map((path) => basename(path)),
      ...manifestsIn(observed.folder).map(baseName),
    ];
    const refused = node.role === 'server' ? whyNotManifests(node, manifests) : undefined;
    if (refused !== undefined) return refused;
    const later = laterReleases(host, observed.wanted);
    const ignored = [
      ...new Set(
        [observed.wanted, ...later].flatMap(({ text }) => ignoredImagesIn(observed.folder, arch, text)),
      ),
    ];
    if (ignored.length > 0) {
      return refuse(
        `k3s cannot import ${ignored.map(({ name }) => name).join(', ')} of airgap_dir: ${importedFormats}`,
        ignored.every(({ name }) => name.endsWith('xz'))
          ? `Unpack on this machine: xz -d ${ignored.map(({ path }) => quote(path)).join(' ')}`
          : 'Unpack the archives on this machine to .tar files.',
      );
    }
    const situation: AirgapSituation = {
      folder: observed.folder,
      inspection: observed.inspection,
      contents: observed.contents,
      charts: observed.charts,
      release: observed.wanted,
      arch,
      installed: observed.installed.version,
      archives: observed.archives,
      imagesFolder: imagesFolderOf(node),
      freeBytesForImages: observed.space.fileSystems.images?.freeBytes,
      returns: replacesData(host),
      selinux: observed.selinux,
      mayReboot: args.allow_reboot === true,
      os: observed.facts.os,
      packageManager: observed.facts.packageManager,
      isServer: node.role === 'server',
      hasCustomScript: node.settings.k3sInstallScript !== undefined,
      hasRegistry:
        node.settings.registriesConfigYaml !== undefined ||
        k3sSetting(node, 'system-default-registry') !== undefined,
    };
    const problems = airgapProblems(situation);
    const archives = nodeArchives(observed, node, arch);
    // Before the images that charts need, which a damaged archive would explain.
    const unusable = problems.length === 0 ? whyNotArchives(archives) : undefined;
    if (unusable !== undefined) return unusable;
    const runs = [...observed.servers.values()].some((binary) => binary?.version !== undefined);
    const { lacks, possiblyMissing, pulled, unread } = airgapGaps(
      withoutServed(
        observed.needs,
        [...observed.served.values()].flatMap((names) => names ?? []),
      ),
      {
        files: observed.folder,
        contents: observed.contents,
        arch,
        release: observed.wanted.text,
        registries: node.settings.registriesConfigYaml,
        runs,
        isServer: node.role === 'server',
      },
    );
    const inventories = host.fleet.sources;
    const unserved = { airgapDir, host: host.name, arch };
    if (problems.length + lacks.length > 0) {
      return refuseWith(
        airgapDirInsufficient({
          ...unserved,
          version: observed.wanted.text,
          problems,
          pull: completingPull(situation),
          hasOtherVersion: hasOtherVersion(situation),
          // The archive of the missing version may have these images.
          missingContent: lacksVersion(situation) ? [] : lacks,
          inventories,
        }),
      );
    }
    // `k3s_stage` cannot see the images, which k3s imports only when it starts.
    const imageBytes = bytesForImages(situation);
    const isInstalled = isRelease(observed.installed, observed.wanted);
    const needs = [
      fileNeeds('images', 'the container images', imageBytes),
      ...(isInstalled ? [] : releaseNeeds(host, observed.wanted)),
    ];
    const full = imageBytes === 0 ? undefined : whyNoSpace(host.name, observed.space, ...needs);
    if (full !== undefined) return full;
    for (const release of later) {
      const then = { ...situation, release, installed: observed.wanted };
      const problemsThen = airgapProblems(then);
      if (problemsThen.length > 0)
        return refuseWith(
          airgapDirLacksLaterVersion({
            ...unserved,
            version: release.text,
            problems: problemsThen,
            pull: completingPull(then),
          }),
        );
      const unusableLater = whyNotArchives({ ...archives, wanted: release });
      if (unusableLater !== undefined) return unusableLater;
    }
    const because = `airgap_dir contains everything that ${host.name} needs${unread === undefined ? '' : `, but ${unread}`}`;
    const missing = imagesPossiblyMissing({ airgapDir, inventories, reasons: possiblyMissing });
    const alwaysPulled = imagesAlwaysPulled({ airgapDir, reasons: pulled });
    // These two are the same for all nodes, so only the first server reports them.
    const isFirst = host.name === node.servers[0];
    const [warning, ...warnings] = [
      ...(isFirst && possiblyMissing.length > 0 ? [missing] : []),
      ...(isFirst && pulled.length > 0 ? [alwaysPulled] : []),
      ...archiveWarnings(archives, observed.sinceBackup.get(observed.installed.version?.text ?? '') ?? []),
    ];
    const plan =
      warning === undefined
        ? unchanged(because)
        : { ...unchanged(because), warning, impact: [impactCheck({}, () => ({ warnings }))] };
    const upgrade = isInstalled ? [] : [binaryNeeds(), upgradeSnapshotNeeds(node)];
    return imageBytes === 0 ? plan : withDiskPressure(plan, host, observed, ...needs, ...upgrade);
  },
});
