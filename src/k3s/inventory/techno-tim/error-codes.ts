import { declareError } from '../../../core/declare-error.ts';

export const vipAnnouncedByBgp = declareError('PLAYBOOK_SETTING', {
  explanation:
    "An inventory of techno-tim's k3s-ansible uses a setting that fleet does not support, or handles differently. docs/from-k3s-ansible.md explains how fleet maps each variable.",
  message:
    '"apiserver_endpoint" is an address that kube-vip would announce by BGP, but fleet supports only a virtual IP in the subnet of the servers',
  fix: 'If something else routes it to the servers (a router, or an existing kube-vip), add api_endpoint: "{{ apiserver_endpoint }}". Otherwise set api_vip to a free address in the subnet of the servers.',
});

export const proxmoxNotConfigured = vipAnnouncedByBgp.variant({
  message:
    '"proxmox_lxc_configure" asks for changes to the containers on the Proxmox hosts, which fleet does not make',
  fix: 'Run the Proxmox part of the playbook before fleet, or configure the containers by hand. Then set it to false.',
});

export const kubeVipRangeReplaced = vipAnnouncedByBgp.variant({
  message:
    '"kube_vip_lb_ip_range" names addresses that kube-vip would give to Services; in new clusters MetalLB does that',
  fix: 'No action is needed. To silence this warning, rename the variable to metal_lb_ip_range.',
});

export const initArgsIgnored = vipAnnouncedByBgp.variant({
  message: '"server_init_args" has no effect: fleet decides how a server joins the cluster',
  fix: 'Move other arguments to extra_server_args, and remove it.',
});

export const rebootCommandIgnored = vipAnnouncedByBgp.variant({
  message:
    '"custom_reboot_command" has no effect: fleet uses its built-in reboot command, and only if allow_reboot is set',
  fix: 'Remove it if nothing else uses it.',
});
