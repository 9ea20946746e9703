import { fileDigests } from '../../ansible/facts/file-digests.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { change, type HostView, unchanged } from '../../engine/step.ts';
import { baseName, chartsIn } from '../facts/airgap-folder.ts';
import { airgapInspection, nothingInspected } from '../facts/airgap-inspection.ts';
import { makeFolder } from '../node/root-files.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askAirgapFolder } from '../node-view/queries.ts';
import { uploadAction, withSums } from './needs.ts';

/**
 * The API of a server offers these files to everybody in the cluster. Charts that are no longer in airgap_dir stay,
 * because an installed HelmChart may need them.
 * @see https://docs.k3s.io/helm#customizing-packaged-components-with-helmchartconfig
 */
export const k3sChartsStep = nodeStep({
  name: 'k3s_charts',
  nodeEffect: 'live',
  summary:
    'The Helm charts of airgap_dir are in server/static/charts. A HelmChart refers to them as `chart: https://%{KUBERNETES_API}%/static/charts/NAME.tgz`.',
  does: 'upload the Helm charts from airgap_dir',
  look(node, host) {
    const { airgapDir } = node.settings;
    return {
      folder: askAirgapFolder(node),
      inspection: askControl(airgapDir === undefined ? nothingInspected : airgapInspection(airgapDir)),
      there: ask(fileDigests(chartsFolderOf(host))),
    };
  },
  plan(observed, node, host) {
    const charts = withSums(chartsIn(observed.folder), observed.inspection);
    if (node.role !== 'server' || charts.length === 0) return unchanged('there are no charts for this node');
    const names = charts.map(baseName);
    const wrong = charts.filter((file) => observed.there.get(baseName(file)) !== file.sha256);
    if (wrong.length === 0) return unchanged(`${names.join(', ')} are in place`);
    const place = chartsFolderOf(host);
    return change(
      `${wrong.map(baseName).join(', ')} missing or changed`,
      [makeFolder(place), ...wrong.map((file) => uploadAction(file, place, node, host))],
      {
        shortDiff: wrong.map(baseName).map((name) => ({
          subject: place,
          syntax: 'item',
          before: observed.there.has(name) ? name : undefined,
          after: name,
        })),
        after: {
          there: new Map([...observed.there, ...wrong.map((file) => [baseName(file), file.sha256] as const)]),
        },
      },
    );
  },
});

export function chartsFolderOf(host: HostView): string {
  return `${k3sNode(host).settings.k3sServerLocation}/server/static/charts`;
}
