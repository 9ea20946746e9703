/** For errors of the inventory and for preflight findings. */
export const apiVipFix =
  'Set api_vip to a free address in the network of the servers, outside the DHCP range.';
