import { expect, test } from 'vitest';
import { parseHeldApiVips } from '../../../../src/k3s/api-vip/facts/api-vip.ts';

const addresses = `1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever
2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0\\       valid_lft forever preferred_lft forever
2: eth0    inet 10.0.0.10/32 scope global eth0\\       valid_lft forever preferred_lft forever
2: eth0    inet6 fd00::a/128 scope global nodad deprecated \\       valid_lft forever preferred_lft 0sec
`;

test('finds the virtual addresses that a host holds, however they are written', () => {
  expect(parseHeldApiVips(['10.0.0.10', 'fd00:0:0::A'], addresses)).toEqual(['10.0.0.10', 'fd00:0:0::A']);
  expect(parseHeldApiVips(['10.0.0.1'], addresses)).toEqual([]);
});
