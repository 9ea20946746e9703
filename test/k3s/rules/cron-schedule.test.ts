import { describe, expect, it } from 'vitest';
import { cronSchedule } from '../../../src/k3s/rules/cron-schedule.ts';

describe('the schedule of k3s in the form of systemd and of cron', () => {
  it.each([
    ['0 */12 * * *', ['OnCalendar=*-*-* 0,12:0:00'], '0 0,12 * * *'],
    ['30 4 1-3 jan,6 *', ['OnCalendar=*-1,6-1,2,3 4:30:00'], '30 4 1,2,3 1,6 *'],
    ['5 3 * * mon-wed', ['OnCalendar=mon,tue,wed *-*-* 3:5:00'], '5 3 * * 1,2,3'],
    ['0 20/2 * * ?', ['OnCalendar=*-*-* 20,22:0:00'], '0 20,22 * * *'],
    ['0 0 1 * 0', ['OnCalendar=*-*-1 0:0:00', 'OnCalendar=sun *-*-* 0:0:00'], '0 0 1 * 0'],
    ['@weekly', ['OnCalendar=sun *-*-* 0:0:00'], '0 0 * * 0'],
    ['TZ=Europe/Rome 0 1 * * *', ['OnCalendar=*-*-* 1:0:00 Europe/Rome'], undefined],
    ['@every 1h30m', ['OnActiveSec=5400', 'OnUnitActiveSec=5400'], undefined],
  ])('%s', (text, timer, crontab) => {
    expect(cronSchedule(text)).toMatchObject({ timer, crontab });
  });

  it.each([
    ['* * * * *', 60],
    ['10,20 * * * *', 3000],
    ['0 20/2 * * ?', 22 * 3600],
    ['5 3 * * mon-wed', 7 * 86_400],
    ['@monthly', 62 * 86_400],
    ['0 0 31 2 *', Infinity],
    ['@every 1h30m', 5400],
  ])('the runs of %s are at most %d s apart', (text, gapS) => {
    expect(cronSchedule(text)?.longestGapS).toBe(gapS);
  });

  it.each([
    '',
    '0 0 * *',
    '0 0 * * * *',
    '60 * * * *',
    '0 0 0 * *',
    '0 0 * * 7',
    '5-2 * * * *',
    '*/0 * * * *',
    '@often',
    '@every soon',
    '@every 0s',
    'a * * * *',
  ])('what k3s refuses: %j', (text) => {
    expect(cronSchedule(text)).toBeUndefined();
  });
});
