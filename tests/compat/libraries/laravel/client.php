<?php
// SPDX-License-Identifier: Apache-2.0
// Laravel's queue, lock and limiters, without the rest of the framework. Two processes work for the
// queue: each job must be done once. Three others share a lock and two limiters. For Debian's
// php-redis and php-illuminate-queue, -cache, -redis and -events.
require_once 'Illuminate/Queue/autoload.php';
require_once 'Illuminate/Cache/autoload.php';
require_once 'Illuminate/Redis/autoload.php';
require_once 'Illuminate/Events/autoload.php';

use Illuminate\Cache\RedisStore;
use Illuminate\Container\Container;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Illuminate\Queue\Capsule\Manager;
use Illuminate\Queue\Worker;
use Illuminate\Queue\WorkerOptions;
use Illuminate\Redis\RedisManager;

const LOCK_S = 20; // longer than the test: if a lock stays without an owner, nobody gets it again
const PATIENCE_S = 10;
const NOTES = ['done', 'errors', 'numbers', 'passed', 'workers', 'wrong'];

/** Processes tell each other by lines in files. */
function note(string $file, string $line): void
{
    file_put_contents(__DIR__."/$file", "$line\n", FILE_APPEND);
}

function notes(string $file): array
{
    return file(__DIR__."/$file", FILE_IGNORE_NEW_LINES);
}

class Job
{
    public function fire($job, $data)
    {
        if ($data['fails'] && $job->attempts() === 1) {
            throw new RuntimeException('as planned');
        }
        note('workers', getmypid());
        note('done', $data['n']);
        $job->delete();
    }
}

class Reporter implements ExceptionHandler
{
    public function report(Throwable $error)
    {
        if ($error->getMessage() !== 'as planned') {
            note('errors', get_class($error).': '.$error->getMessage());
        }
    }

    public function shouldReport(Throwable $error) { return true; }
    public function render($request, Throwable $error) {}
    public function renderForConsole($output, Throwable $error) {}
}

/** Each process makes its own connections. */
function connect(): Container
{
    $container = new Container;
    $container['redis'] = new RedisManager($container, 'phpredis', [
        'options' => ['prefix' => (string) getenv('KEY_PREFIX')],
        'default' => ['host' => '127.0.0.1', 'port' => (int) $GLOBALS['argv'][2], 'database' => 0],
    ]);
    $container['events'] = new Dispatcher($container);
    $queues = new Manager($container);
    $queues->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => 'default',
        'retry_after' => 60, 'block_for' => 1]);
    $container['queues'] = $queues->getQueueManager();
    return $container;
}

function work(): void
{
    $all = connect();
    $worker = new Worker($all['queues'], $all['events'], new Reporter, fn () => false);
    while (true) {
        $worker->runNextJob('default', 'default', new WorkerOptions('default', 0, 128, 60, 0, 3));
    }
}

/** Calls the action. Notes a fault if more than so many processes are here at a time. */
function together(string $place, int $limit, callable $action): void
{
    for ($i = 0; ! $mine = @fopen(__DIR__."/$place-$i", 'x'); $i++);
    if ($i >= $limit) {
        note('wrong', "more than $limit at a time: $place");
    }
    try {
        $action();
    } finally {
        fclose($mine);
        unlink(__DIR__."/$place-$i");
    }
}

function share(float $end): void
{
    $all = connect();
    $redis = $all['redis']->connection();
    $store = new RedisStore($all['redis']);
    $add = fn () => note('numbers', $redis->incr('number'));
    for ($i = 0; microtime(true) < $end; $i++) {
        try {
            $store->lock('lock', LOCK_S)->betweenBlockedAttemptsSleepFor(3)
                ->block(PATIENCE_S, fn () => together('lock', 1, $add));
            $redis->funnel('funnel')->limit(2)->releaseAfter(LOCK_S)->block(0)
                ->then(fn () => together('funnel', 2, fn () => usleep(1000)), fn () => null);
            // Each process tries each gate ten times. The gate opens five times.
            $gate = intdiv($i, 10);
            $redis->throttle("gate$gate")->allow(5)->every(60)->block(0)
                ->then(fn () => note('passed', $gate), fn () => null);
        } catch (Throwable $error) {
            (new Reporter)->report($error);
        }
    }
}

function start(callable $role): int
{
    $process = pcntl_fork();
    if ($process === 0) {
        $role();
        exit(0);
    }
    return $process;
}

/** Sends jobs until the end. Returns the numbers of those that the library accepted. */
function send(float $end): array
{
    $queue = connect()['queues']->connection('default');
    $accepted = [];
    for ($n = 1; microtime(true) < $end; $n++) {
        $data = ['n' => $n, 'fails' => $n % 10 === 0];
        try {
            $n % 10 === 1 ? $queue->later(1, 'Job', $data) : $queue->push('Job', $data);
            $accepted[] = $n;
        } catch (Throwable $error) {
            (new Reporter)->report($error);
        }
        usleep(3000);
        if ($n === 20) {
            echo "READY\n";
        }
    }
    return $accepted;
}

function verdict(array $accepted): string
{
    $done = array_count_values(notes('done'));
    $lost = array_diff($accepted, array_keys($done));
    $twice = array_filter($done, fn ($times) => $times > 1);
    $passed = array_count_values(notes('passed'));
    array_pop($passed); // the last gate was perhaps not tried often enough
    $numbers = notes('numbers');
    $errors = notes('errors');
    fwrite(STDERR, implode("\n", array_slice($errors, 0, 10)));
    return match (true) {
        notes('wrong') !== [] => 'WRONG '.notes('wrong')[0],
        $lost !== [] => 'WRONG '.count($lost).' jobs are lost, one is '.reset($lost),
        $twice !== [] => 'WRONG '.count($twice).' jobs were done again, one is '.key($twice),
        count(array_unique(array_slice(notes('workers'), -100))) < 2 => 'WRONG a worker hangs',
        max($passed) > 5 => 'WRONG a gate was open '.max($passed).' times',
        $errors === [] && min($passed) < 5 => 'WRONG a gate was open '.min($passed).' times',
        $errors === [] && count($numbers) !== (int) max($numbers) =>
            'WRONG the number is '.max($numbers).' after '.count($numbers).' additions',
        default => 'DONE jobs='.count($done).' locks='.count($numbers).' errors='.count($errors),
    };
}

foreach (NOTES as $file) {
    file_put_contents(__DIR__."/$file", '');
}
$end = microtime(true) + 7;
$workers = [start('work'), start('work')];
$sharers = array_map(fn () => start(fn () => share($end)), range(1, 3));
$accepted = send($end);
foreach ($sharers as $process) {
    pcntl_waitpid($process, $status);
}
for ($i = 0; $i < 10 * PATIENCE_S && array_diff($accepted, notes('done')); $i++) {
    usleep(100000);
}
foreach ($workers as $process) {
    posix_kill($process, SIGKILL); // they share the standard output
}
$verdict = verdict($accepted);
echo "$verdict\n";
exit(str_starts_with($verdict, 'DONE') ? 0 : 1);
