import { commaParts } from '../../core/words.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { k3sConfigOf, type NodeSettings } from '../inventory/settings.ts';
import { effectiveSetting, isSet, type SettingSources } from '../rules/effective-setting.ts';
import type { Role } from '../rules/paths.ts';
import type { WrittenForK3s } from '../settings/check-settings.ts';
import { isKeptByInstallScript, splitAssignment } from '../systemd/env-file.ts';
import { clusterCharts } from './cluster-charts.ts';
import type { K3sNodeView } from './node-view.ts';

type WrittenNode = Pick<K3sNodeView, 'extraArgs' | 'own' | 'settings' | 'config'>;

/** The settings of k3s in the inventory, grouped by the place where k3s reads them. */
export function writtenSettings({ extraArgs, own, settings, config }: WrittenNode): SettingSources {
  return {
    args: extraArgs,
    env: new Map([
      ...Object.entries(settings.extraInstallEnvs).filter(([name]) => isKeptByInstallScript(name)),
      ...settings.extraServiceEnvs.flatMap((assignment) => {
        const pair = splitAssignment(assignment);
        return pair === undefined ? [] : [pair];
      }),
    ]),
    configs: [own, config],
  };
}

/** The raw settings, for syntax validation. */
export function writtenForK3s({ role, extraArgs, settings, configText }: K3sNodeView): WrittenForK3s {
  return { role, args: extraArgs, config: configText, registries: settings.registriesConfigYaml };
}

/** The value that k3s uses for a setting, as far as the inventory decides it; `true` for a switch that is on. */
export function k3sSetting(node: WrittenNode, name: string): string | undefined {
  return effectiveSetting(name, writtenSettings(node));
}

/** Whether the user sets the key in a config file or as a flag, which overrides fleet's variables. */
export function isSetByUser({ config, extraArgs }: K3sNodeView, key: string): boolean {
  return isSet(key, { args: extraArgs, configs: [config] });
}

/**
 * The components of k3s that a chart of the cluster replaces, without those that the user has disabled. ServiceLB and MetalLB
 * would take the same Services and overwrite each other's addresses.
 * @param before fleet's existing config drop-in: a chart that was only dropped from `charts` may still be installed
 */
export function replacedComponents(
  node: K3sNodeView,
  before: Readonly<Record<string, unknown>>,
): readonly string[] {
  const charts = clusterCharts(node);
  const wasOff = [before.disable, before['disable+']].flat().includes('servicelb');
  const isOff = hasChart(charts, 'metallb') || (wasOff && !hasChart(charts, 'metallb', 'absent'));
  return isOff && !commaParts(k3sSetting(node, 'disable') ?? '').includes('servicelb') ? ['servicelb'] : [];
}

/**
 * The k3s config keys derived from fleet's variables.
 * @param listenPort see `listenPortFrom`
 */
export function derivedConfig(
  role: Role,
  settings: NodeSettings,
  listenPort: number | undefined,
): Readonly<Record<string, unknown>> {
  return {
    ...k3sConfigOf(settings, 'node'),
    ...(listenPort === undefined ? {} : { 'https-listen-port': listenPort }),
    ...k3sConfigOf(settings, role),
  };
}
