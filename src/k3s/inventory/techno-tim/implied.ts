import type { Implied } from '../../../ansible/inventory/host-variables.ts';
import { oncePer } from '../../../core/once-per.ts';
import { ifReadable } from '../../../core/or-else.ts';
import type { Variables } from '../../../engine/fleet.ts';
import { asData } from '../../../engine/tasks/as-data.ts';
import type { WrittenValue } from '../../../engine/written-value.ts';
import { chartsOfTechnoTim } from './charts.ts';
import { isOfTechnoTim, PlaybookValues } from './values.ts';

type Written = (name: string) => WrittenValue | undefined;

/** Maps fleet's variables to their equivalents in techno-tim's playbook. The value keeps its source position. */
const equivalents: ReadonlyMap<string, (written: Written, vars: Variables) => WrittenValue | undefined> =
  new Map([
    ['token', (written) => written('k3s_token')],
    ['api_vip', (written, vars) => (hasVip(vars) ? written('apiserver_endpoint') : undefined)],
    // The sample inventory has this placeholder for a time zone.
    [
      'timezone',
      (written, vars) =>
        vars.raw('system_timezone') === 'Your/Timezone' ? undefined : written('system_timezone'),
    ],
    [
      'registries_config_yaml',
      (written, vars) =>
        ifReadable(() => new PlaybookValues(vars).flag('custom_registries', false)) === true
          ? written('custom_registries_yaml')
          : undefined,
    ],
    ['extra_service_envs', (written) => written('proxy_env')],
    [
      'charts',
      (_written, vars) => {
        const from = ['metal_lb_ip_range', 'kube_vip_lb_ip_range', 'apiserver_endpoint'].find((name) =>
          vars.names().includes(name),
        );
        const where = from === undefined ? undefined : vars.where(from);
        return {
          ...(where === undefined ? {} : { where }),
          // Lazy, because the value may depend on facts that are not known yet.
          get value() {
            return asData(chartsOfTechnoTim(vars));
          },
        };
      },
    ],
  ]);

/** Derives fleet's variables from an inventory for techno-tim's playbook. Variables set under fleet's names take precedence. */
export const impliedByTechnoTim: Implied = (name, vars) => {
  const equivalent = equivalents.get(name);
  return equivalent !== undefined && isOfTechnoTim(vars)
    ? equivalent((one) => vars.written(one), vars)
    : undefined;
};

/** Whether kube-vip would announce the address by BGP, which fleet does not do. */
export function isRouted(vars: Variables): boolean {
  const values = new PlaybookValues(vars);
  return ifReadable(() => values.flag('kube_vip_bgp', false) || !values.flag('kube_vip_arp', true)) === true;
}

/**
 * Whether `apiserver_endpoint` is a virtual IP. With one server it is often that server's address, and with `api_endpoint` something else
 * routes to the servers.
 */
const hasVip = oncePer((vars: Variables): boolean => {
  if (vars.has('api_endpoint') || isRouted(vars)) return false;
  const address = ifReadable(() => new PlaybookValues(vars).text('apiserver_endpoint'));
  return address !== undefined && !serverAddresses(vars).includes(address);
});

function serverAddresses(vars: Variables): readonly unknown[] {
  const groups = vars.get('groups') as Readonly<Record<string, readonly string[]>> | undefined;
  return (groups?.master ?? groups?.server ?? []).flatMap((server) => [
    server,
    ifReadable(() =>
      vars.with(asData({ server })).template('{{ hostvars[server].ansible_host | default(server) }}'),
    ),
  ]);
}
