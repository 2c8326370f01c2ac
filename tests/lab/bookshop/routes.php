<?php
// The pages of the bookshop.

use Illuminate\Http\Request;
use Illuminate\Support\Facades\{DB, Log, Route};

class Book
{
    public function __construct(public int $id, public ?string $subtitle = null)
    {
    }

    public function recommendations(): array
    {
        if ($this->id % 10 == 0) {
            throw new RuntimeException("No recommendations for book $this->id");
        }
        return [$this->id + 1];
    }
}

Route::get('/', fn () => ['tag' => RELEASE['tag']]);

Route::get('/books/{id}', function (int $id) {
    $book = new Book($id);
    Log::debug('cache miss', ['key' => "book:$id", 'error' => null]);
    if (has('views')) {
        Log::info('book viewed', ['book' => $id, 'pages' => 495 + $id % 10]);
    }
    // PHP 8.2 deprecates both of these.
    if ($id % 20 == 1) {
        $book->subtitle = trim($book->subtitle);
    }
    if (has('deprecations')) {
        $book->slug = "book-$id";
    }
    if (has('handled')) {
        try {
            $book->recommendations();
        } catch (RuntimeException $exception) {
            report($exception);
        }
    }
    return "<h1>Book $id</h1>";
});

Route::get('/search', function (Request $request) {
    Log::info("search for \"{$request->query('q')}\"", ['failed' => false, 'errors' => 0]);
    if (has('slow-queries')) {
        Log::warning('slow query, close to the timeout', ['sql' => 'select * from books where title like ?', 'ms' => random_int(500, 504)]);
    }
    return '<h1>Results</h1>';
});

Route::get('/orders', function (Request $request) {
    Log::info("listing {$request->getRequestUri()}");
    return '<h1>Orders</h1>';
});

Route::get('/export', function () {
    usleep(300_000);
    return "id,title\n";
});

Route::post('/login', function (Request $request) {
    Log::warning('Login failed: invalid password', ['email' => $request->input('email')]);
    abort(401, 'These credentials do not match our records.');
});

Route::post('/checkout', function (Request $request) {
    $order = $request->validate(['email' => 'required|email', 'book' => 'required|integer']);
    if (has('broken-checkout')) {
        $order['coupon'] = $request->input('coupon');
    }
    DB::statement('pragma synchronous = off');
    DB::statement('create table if not exists orders (id integer primary key, email text, book integer)');
    $id = DB::table('orders')->insertGetId($order);
    if (has('retries')) {
        Log::warning('Payment gateway timed out, retrying', ['order' => $id, 'attempt' => 1]);
    }
    if (has('orders')) {
        Log::info('order placed', ['order' => $id, 'total' => 500]);
    }
    if (has('summary')) {
        Log::info('mail queue flushed: 1 sent, 0 failed, no errors');
    }
    return ['order' => $id];
});
