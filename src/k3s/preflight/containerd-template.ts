import { ask } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import type { K3sVersion } from '../rules/version.ts';
import { containerdTemplateOutdated } from './error-codes.ts';
import { containerdTemplate } from './facts/containerd-template.ts';

/**
 * Warns of a template that keeps containerd on the configuration of an earlier release.
 * @see https://docs.k3s.io/advanced#configuring-containerd
 */
export function containerdTemplateChecks(
  node: K3sNodeView,
  from: K3sVersion,
  to: K3sVersion,
): readonly ImpactCheck[] {
  if (!runsContainerd(node)) return [];
  const hasContainerd2 = hasFeature(to, 'containerd2');
  const paths = [...(hasContainerd2 ? ['config-v3.toml.tmpl'] : []), 'config.toml.tmpl'].map(
    (name) => `${node.settings.k3sServerLocation}/agent/etc/containerd/${name}`,
  );
  const bringsContainerd2 = hasContainerd2 && !hasFeature(from, 'containerd2');
  return [
    impactCheck({ template: ask(containerdTemplate(paths)) }, ({ template }) => {
      if (template === undefined || (template.hasBase && !template.hasReleasePath)) return {};
      return { warnings: [containerdTemplateOutdated({ ...template, version: to.text, bringsContainerd2 })] };
    }),
  ];
}

function runsContainerd(node: K3sNodeView): boolean {
  return (
    k3sSetting(node, 'container-runtime-endpoint') === undefined &&
    ['docker', 'disable-agent'].every((name) => k3sSetting(node, name) !== 'true')
  );
}
