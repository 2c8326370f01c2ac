<?php
// The Laravel application of month_php.py: its settings and its entry point. /release.json names the features of this build.

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Foundation\{Application, Bootstrap, Exceptions, Http};
use Illuminate\Http\Request;
use Monolog\{Formatter\JsonFormatter, Handler\StreamHandler};

require 'Illuminate/autoload.php';

define('RELEASE', json_decode(file_get_contents('/release.json'), true));

function has(string $feature): bool
{
    return in_array($feature, RELEASE['features']);
}

class Kernel extends Http\Kernel
{
    protected $bootstrappers = [
        Bootstrap\HandleExceptions::class, Bootstrap\RegisterFacades::class, Bootstrap\RegisterProviders::class, Bootstrap\BootProviders::class,
    ];
}

$app = new Application('/app');
$app->useStoragePath('/tmp');
$app->instance('env', 'production');
$app->instance('config', new Illuminate\Config\Repository([
    'app' => ['debug' => false, 'locale' => 'en', 'fallback_locale' => 'en', 'providers' => [
        Illuminate\Database\DatabaseServiceProvider::class,
        Illuminate\Filesystem\FilesystemServiceProvider::class,
        Illuminate\Foundation\Providers\FoundationServiceProvider::class,
        Illuminate\Translation\TranslationServiceProvider::class,
        Illuminate\Validation\ValidationServiceProvider::class,
        Illuminate\View\ViewServiceProvider::class,
    ]],
    'database' => ['default' => 'sqlite', 'connections' => ['sqlite' => ['driver' => 'sqlite', 'database' => '/tmp/orders.sqlite']]],
    'view' => ['paths' => [], 'compiled' => '/tmp'],
    'logging' => ['default' => 'stderr', 'deprecations' => 'stderr', 'channels' => ['stderr' => [
        'driver' => 'monolog',
        'handler' => StreamHandler::class,
        'with' => ['stream' => 'php://stderr'],
        'level' => has('debug') ? 'debug' : 'info',
        'formatter' => has('json') ? JsonFormatter::class : null,
    ]]],
]));
$app->singleton(ExceptionHandler::class, Exceptions\Handler::class);
$app->booted(fn () => require '/app/routes.php');

$kernel = $app->make(Kernel::class);
$response = $kernel->handle($request = Request::capture());
$response->headers->set('X-Release', RELEASE['tag']);
$response->send();
$kernel->terminate($request, $response);
