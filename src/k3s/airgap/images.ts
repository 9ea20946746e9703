import { sh } from '../../core/shell.ts';
import { count } from '../../core/wording.ts';
import type { Action } from '../../engine/action.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { baseName } from '../facts/airgap-folder.ts';
import { type ImageArchive, keepImages, keptImages, recordImages } from '../facts/images.ts';
import { isRelease } from '../node/binary.ts';
import { makeFolder } from '../node/root-files.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { archOf } from '../rules/version.ts';
import { hasK3sImages, nodeArchives, whyNotArchives } from './archive-checks.ts';
import { airgapQueries, desiredImages, imagesFolderOf, type ObservedAirgap, uploadAction } from './needs.ts';

export const k3sImagesStep = nodeStep<ObservedAirgap>({
  name: 'k3s_images',
  nodeEffect: 'live',
  k3s: { report: { errorsFrom: 'version' }, isDocumented: true },
  summary:
    'The image archives of airgap_dir for the version and architecture of the host are in the directory from which k3s imports them. Archives that fleet copied earlier and that are no longer in airgap_dir are removed, except the only one with the images of k3s; unmanaged archives stay. fleet backs up the archives of the running version until the new version is healthy.',
  does: 'update the container images',
  look: (node) => airgapQueries(node),
  plan(observed, node, host): Plan<ObservedAirgap> {
    if (node.settings.airgapDir === undefined) return unchanged('airgap_dir is not set');
    const arch = archOf(observed.installed.machine);
    if (arch === undefined)
      return refuse(`k3s publishes no images for ${observed.installed.machine}`, 'Use another host.');
    const situation = nodeArchives(observed, node, arch);
    const refused = whyNotArchives(situation);
    if (refused !== undefined) return refused;
    const images = desiredImages(observed.folder, observed.inspection, arch, observed.wanted.text);
    const names = new Set(images.map(baseName));
    const missing = images.filter((file) => observed.archives.get(baseName(file))?.sha256 !== file.sha256);
    const outdated = [...observed.archives].flatMap(([name, { ours }]) =>
      ours === true && !names.has(name) ? [name] : [],
    );
    if (missing.length === 0 && outdated.length === 0)
      return unchanged(`${count(images.length, 'image archive')} in place`);
    const target = imagesFolderOf(node);
    const sent = images
      .filter((file) => missing.includes(file) || observed.archives.get(baseName(file))?.ours === true)
      .map((file): [string, ImageArchive] => {
        const { sizeBytes, sha256 } = file;
        return [
          baseName(file),
          { sizeBytes, sha256, ours: true, hasK3sImages: hasK3sImages(situation, file) || undefined },
        ];
      });
    const after = new Map([...observed.archives, ...sent].filter(([name]) => !outdated.includes(name)));
    const ours = [...after].flatMap(([name, archive]) =>
      archive.ours === true ? [{ name, ...archive }] : [],
    );
    const runs = observed.installed.version?.text;
    const isUpgrade = runs !== undefined && !isRelease(observed.installed, observed.wanted);
    const given = [...observed.archives].flatMap(([name, { ours }]) =>
      ours === true || names.has(name) ? [name] : [],
    );
    return change(
      [
        ...(missing.length === 0 ? [] : [`${missing.map(baseName).join(', ')} missing or changed`]),
        ...(outdated.length === 0 ? [] : [`${outdated.join(', ')} no longer in airgap_dir`]),
      ].join('; '),
      [
        makeFolder(target),
        ...(isUpgrade && given.length > 0
          ? [
              {
                kind: 'run',
                what: `keep the archives of ${runs} until another release runs well`,
                danger: 'none',
                script: keepImages(target, runs, given),
              } as const,
            ]
          : []),
        ...missing.map((file) => uploadAction(file, target, node, host)),
        ...outdated.map((name): Action => ({ kind: 'remove', path: `${target}/${name}`, danger: 'none' })),
        {
          kind: 'run',
          what: `record which archives are fleet's`,
          danger: 'none',
          // The upgrade was abandoned before the node's turn: the archives of the running release are back in place.
          script:
            runs === undefined || isUpgrade
              ? recordImages(target, ours)
              : sh`${recordImages(target, ours)} && rm -rf ${keptImages(target, runs)}`,
        },
      ],
      {
        does: [missing.length > 0 ? 'upload the container images' : 'remove obsolete image archives'],
        after: { archives: after },
      },
    );
  },
});
