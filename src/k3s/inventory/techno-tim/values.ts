import { truthOf } from '../../../core/truth.ts';
import type { Variables } from '../../../engine/fleet.ts';
import { SettingValues } from '../../../engine/hosts/setting-values.ts';

/** Variables that no other playbook for k3s has. */
const distinctive = [
  'k3s_token',
  'k3s_node_ip',
  'kube_vip_tag_version',
  'kube_vip_lb_ip_range',
  'metal_lb_ip_range',
  'metal_lb_controller_tag_version',
];

/**
 * Whether a host's variables are those of techno-tim's k3s-ansible or a fork of it.
 * @see https://github.com/techno-tim/k3s-ansible
 */
export function isOfTechnoTim(vars: Pick<Variables, 'has'>): boolean {
  return vars.has('apiserver_endpoint') && distinctive.some((name) => vars.has(name));
}

/** The playbook variable from which each fleet variable is derived. */
const origins: Readonly<Record<string, string>> = {
  token: 'k3s_token',
  api_vip: 'apiserver_endpoint',
  timezone: 'system_timezone',
  registries_config_yaml: 'custom_registries_yaml',
  extra_service_envs: 'proxy_env',
};

/** The playbook variable that the inventory sets instead of this fleet variable, if any. */
export function originOf(vars: Variables, name: string): string | undefined {
  const origin = origins[name];
  return origin !== undefined && isOfTechnoTim(vars) && !vars.names().includes(name) ? origin : undefined;
}

/** Reads variables of techno-tim's playbook. Callers pass the defaults of its roles. */
export class PlaybookValues {
  readonly #values: SettingValues;

  constructor(readonly vars: Variables) {
    this.#values = new SettingValues({
      name: String(vars.raw('inventory_hostname') ?? ''),
      groups: [],
      vars,
    });
  }

  text(name: string): string | undefined;
  text(name: string, fallback: string): string;
  text(name: string, fallback?: string): string | undefined {
    return this.#values.text(name)?.trim() ?? fallback;
  }

  list(name: string): readonly string[] {
    return this.#values.list(name) ?? [];
  }

  /** As the `bool` filter of Ansible reads it. */
  flag(name: string, fallback: boolean): boolean {
    const text = this.text(name);
    return text === undefined ? fallback : truthOf(text) === true;
  }
}

/** `cluster_cidr`. In a techno-tim inventory it takes effect only if the k3s arguments use it. */
export function podNetworks(values: SettingValues, name: string): string | undefined {
  return isOfTechnoTim(values.host.vars) ? undefined : values.list(name)?.join(',');
}

/**
 * `extra_server_args`. With Calico or Cilium, the `master` taint is renamed to `control-plane`: a `bootstrap` chart is installed while
 * only servers can run pods, and its job tolerates only the new name. Existing nodes keep their taints.
 * @see https://docs.k3s.io/helm
 */
export function serverArguments(values: SettingValues, name: string): string | undefined {
  const written = values.args(name);
  const { vars } = values.host;
  const hasCustomCni = ['calico_iface', 'cilium_iface'].some((one) => vars.has(one));
  return hasCustomCni && isOfTechnoTim(vars)
    ? written?.replaceAll(
        'node-role.kubernetes.io/master=true:',
        'node-role.kubernetes.io/control-plane=true:',
      )
    : written;
}

/**
 * Whether the token is `k3s_token`. techno-tim's playbook uses it only for clusters created with several servers: with one server, k3s
 * generated a different token, which the agents got.
 */
export function hasTokenForNew(vars: Variables): boolean {
  return originOf(vars, 'token') !== undefined;
}
