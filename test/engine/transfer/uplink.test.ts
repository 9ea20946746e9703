import { beforeEach, expect, it, vi } from 'vitest';
import { Uplink } from '../../../src/engine/transfer/uplink.ts';
import { UploadFlow } from '../../../src/engine/transfer/upload-flow.ts';

const megabyte = 1e6;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  return () => vi.useRealTimers();
});

/** Three uploads of 90 MB. */
function uploads() {
  const uplink = new Uplink();
  let isAlone = true;
  const flows = [0, 1, 2].map(() => {
    const flow: UploadFlow = new UploadFlow(90 * megabyte, () => uplink.judge(flow, isAlone));
    flow.begin(0);
    void uplink.carry(
      flow,
      () => {},
      () => new Promise(() => {}),
    );
    return flow;
  });
  /** Lets the uploads that are not stopped arrive at these rates, in MB/s. */
  const pass = (seconds: number, rates: readonly number[], besideDownload = false): void => {
    isAlone = !besideDownload;
    for (let tenth = 0; tenth < seconds * 10; tenth += 1) {
      vi.advanceTimersByTime(100);
      for (const [index, flow] of flows.entries())
        if (!flow.isStopped) flow.report(flow.arrival.bytes + ((rates[index] ?? 0) * megabyte) / 10, true);
    }
  };
  return { uplink, pass, stopped: () => flows.map(({ isStopped }) => isStopped) };
}

it.each([
  ['a slow link within its first two seconds', 1.9, [0.4, 0.4, 0.4]],
  ['a LAN with 200 Mbit/s', 10, [8, 8, 8]],
  ['one slow node beside quick ones', 3, [0.4, 20, 20]],
  ['a link that carries nothing', 30, [0, 0, 0]],
])('%s stops no upload', (_what, seconds, rates) => {
  const { uplink, pass, stopped } = uploads();
  pass(seconds, rates);
  expect([uplink.takesAll, ...stopped()]).toEqual([true, false, false, false]);
});

it('on a slow link the furthest upload goes on, and stays alone if it gains the shares of the others', () => {
  const { uplink, pass, stopped } = uploads();
  pass(2, [0.3, 0.5, 0.4]);
  expect(stopped()).toEqual([true, false, true]);
  pass(20, [0, 1.2, 0]);
  expect(uplink.takesAll).toBe(false);
});

it('hosts with slow links of their own do not wait for each other', () => {
  const { uplink, pass } = uploads();
  pass(7, [1.2, 1.2, 1.2]);
  expect(uplink.takesAll).toBe(false);
  pass(2, [1.2, 1.2, 1.2]);
  expect(uplink.takesAll).toBe(true);
});

it('an upload that was held for a download does not count as no faster', () => {
  const { uplink, pass } = uploads();
  pass(2, [0.5, 0.3, 0.4]);
  pass(10, [0], true);
  pass(10, [1.2]);
  expect(uplink.takesAll).toBe(false);
});
